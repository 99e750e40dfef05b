//! Reads the provider, family and size of a machine type from its name.

/// What the name of a machine type says.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Shape {
    pub(super) provider: &'static str,
    pub(super) family: String,
    /// The vCPUs that use power.
    pub(super) cpus: f64,
    /// The vCPUs that are paid for: fewer with shared cores, more with constrained ones.
    pub(super) billed: f64,
    /// Counts only in families that have a rate for GPUs.
    pub(super) gpus: f64,
    /// The memory of a custom type. In other families the rate of a vCPU includes its memory.
    pub(super) gib: f64,
}

impl Shape {
    /// Reads a name in lower case. The family need not exist.
    pub(super) fn parse(name: &str) -> Option<Self> {
        if let Some(size) = name.strip_prefix("standard_") {
            azure(size)
        } else if let Some((family, size)) = name.split_once('.') {
            aws(family, size)
        } else if let Some((series, size)) = name.split_once("custom-") {
            google_custom(series, size)
        } else {
            google(name)
        }
    }

    fn new(provider: &'static str, family: String, cpus: f64) -> Self {
        Self { provider, family, cpus, billed: cpus, gpus: 1.0, gib: 0.0 }
    }
}

/// Reads the two parts of `m6i.2xlarge` or `m7i.metal-24xl`.
fn aws(family: &str, size: &str) -> Option<Shape> {
    let cpus = match size {
        "medium" => 1.0,
        "large" => 2.0,
        "xlarge" => 4.0,
        _ => {
            let times =
                size.strip_suffix("xlarge").or_else(|| size.strip_prefix("metal-")?.strip_suffix("xl"));
            4.0 * count(times?)?
        }
    };
    Some(Shape::new("aws", family.to_owned(), cpus))
}

/// Reads `d4s_v5`, or `e8-4ds_v5`, which costs what `e8ds_v5` does and has four vCPUs.
fn azure(size: &str) -> Option<Shape> {
    let (letters, rest) = size.split_at(size.find(|c: char| c.is_ascii_digit())?);
    let (billed, rest) = leading_count(rest)?;
    let (features, constrained) = rest.split_once('-').unwrap_or((rest, ""));
    let (cpus, version) = if constrained.is_empty() { (billed, "") } else { leading_count(constrained)? };
    Some(Shape { billed, ..Shape::new("azure", format!("{letters}{features}{version}"), cpus) })
}

/// Reads `e2-standard-4` or `c4-standard-288-lssd-metal`.
fn google(name: &str) -> Option<Shape> {
    let (series, rest) = name.strip_suffix("-metal").unwrap_or(name).split_once('-')?;
    let (kind, rest) = rest.split_once('-')?;
    let (cpus, disks) = leading_count(rest)?;
    Some(Shape::new("gcp", format!("{series}-{kind}{disks}"), cpus))
}

/// Reads what stands around `custom-` in `n2-custom-4-16384`, `e2-custom-small-2048` or `custom-2-15360-ext`.
fn google_custom(series: &str, size: &str) -> Option<Shape> {
    let (cpus, mib) = size.strip_suffix("-ext").unwrap_or(size).split_once('-')?;
    let billed = match cpus {
        "micro" => 0.25,
        "small" => 0.5,
        "medium" => 1.0,
        _ => count(cpus)?,
    };
    let gib = f64::from(mib.parse::<u32>().ok()?) / 1024.0;
    let series = if series.is_empty() { "n1-" } else { series };
    Some(Shape { billed, gib, ..Shape::new("gcp", format!("{series}custom"), f64::max(billed, 1.0)) })
}

/// Returns the count that a text begins with, and the rest.
fn leading_count(text: &str) -> Option<(f64, &str)> {
    let (digits, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    Some((count(digits)?, rest))
}

/// Refuses 0, which would make a node free.
fn count(digits: &str) -> Option<f64> {
    digits.parse::<u16>().ok().filter(|count| *count > 0).map(f64::from)
}
