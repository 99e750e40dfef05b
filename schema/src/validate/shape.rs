//! Checks documents against their JSON Schema, and explains each violation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use jiff::Timestamp;
use jsonschema::error::{TypeKind, ValidationErrorKind};
use jsonschema::{ValidationError, Validator};
use serde_json::Value;

use super::findings::{Findings, Origin};
use super::rates::is_code;
use super::repair::{self, Repaired};
use super::rewrite;
use super::words::{did_you_mean, excerpt, list, nearest, quoted};
use crate::json_schema::Kind;
use crate::pointer::escape;
use crate::units;
use crate::yaml::is_strange_space;

struct Shape {
    schema: Value,
    validator: Validator,
}

static SHAPES: LazyLock<BTreeMap<Kind, Shape>> = LazyLock::new(|| {
    let shape = |kind: Kind| {
        let schema = kind.schema();
        let options = jsonschema::options().offline().should_validate_formats(true);
        let validator = UNITS
            .iter()
            .fold(options, |options, (name, parse)| {
                options.with_format(*name, move |text| parse(text).is_ok())
            })
            // Documents are read with `Timestamp`, which also takes `2024-12-31 00:00:00Z` and the offset `+0100`.
            .with_format("date-time", |text| text.parse::<Timestamp>().is_ok())
            .build(&schema)
            .expect("a schema that is generated from a type is valid");
        (kind, Shape { schema, validator })
    };
    Kind::ALL.into_iter().map(shape).collect()
});

/// A function that checks whether a text has the format of one of the [`crate::units`].
type ParseUnit = fn(&str) -> Result<(), units::UnitError>;
const UNITS: [(&str, ParseUnit); 5] = [
    ("Cpu", |text| text.parse::<units::Cpu>().map(drop)),
    ("Bytes", |text| text.parse::<units::Bytes>().map(drop)),
    ("Bandwidth", |text| text.parse::<units::Bandwidth>().map(drop)),
    ("Latency", |text| text.parse::<units::Latency>().map(drop)),
    ("Span", |text| text.parse::<units::Span>().map(drop)),
];

/// After a misspelt field is renamed, its content is checked in another pass. This is the highest number of passes.
const PASSES_MAX: usize = 8;

/// Reports all violations of the schema and makes the document readable. Returns true if there are none.
pub(super) fn check(kind: Kind, document: &mut Value, origin: Origin<'_>, findings: &mut Findings) -> bool {
    let Shape { schema, validator } = &SHAPES[&kind];
    let mut renamed: Vec<(String, String)> = Vec::new();
    for pass in 0..PASSES_MAX {
        let errors: Vec<ValidationError<'_>> = validator.iter_errors(document).collect();
        // A misspelt field is not reported as missing as well.
        let misspelt: BTreeSet<(&str, &str)> = errors.iter().flat_map(|error| meant(error, schema)).collect();
        let mut repairs = Vec::new();
        for error in &errors {
            let pointer = error.instance_path().as_str();
            if let ValidationErrorKind::Required { property } = error.kind()
                && misspelt.contains(&(pointer, property.as_str().unwrap_or_default()))
            {
                continue;
            }
            // Errors outside of renamed fields were reported in earlier passes.
            if let Some(written) =
                if pass == 0 { Some(pointer.into()) } else { as_written(pointer, &renamed) }
            {
                report(error, schema, &written, origin, findings);
            }
            repairs.extend(repair::of(error, &properties(around(error, schema))));
        }
        if repairs.is_empty() {
            return pass == 0 && errors.is_empty();
        }
        renamed.clear();
        for repair in repairs {
            match repair.apply(document, schema) {
                Some(Repaired::Renamed { now, written }) => renamed.push((now, written)),
                Some(Repaired::Replaced(pointer)) => findings.repaired(origin, pointer),
                None => {}
            }
        }
    }
    false
}

/// Converts the pointer of a value in a renamed field to its pointer in the file.
fn as_written(pointer: &str, renamed: &[(String, String)]) -> Option<String> {
    renamed.iter().find_map(|(now, written)| {
        let below = pointer.strip_prefix(now.as_str())?;
        (below.is_empty() || below.starts_with('/')).then(|| format!("{written}{below}"))
    })
}

/// Returns the probable right names of misspelt fields, each with the pointer of the map that contains the field.
fn meant<'a>(error: &'a ValidationError<'_>, schema: &'a Value) -> Vec<(&'a str, &'a str)> {
    let ValidationErrorKind::AdditionalProperties { unexpected } = error.kind() else { return Vec::new() };
    let known = properties(around(error, schema));
    let near = unexpected.iter().filter_map(|name| nearest(name, known.iter().copied()));
    near.map(|name| (error.instance_path().as_str(), name)).collect()
}

/// Returns the schema that contains the violated keyword.
fn around<'a>(error: &ValidationError<'_>, schema: &'a Value) -> &'a Value {
    let keyword = error.schema_path().as_str();
    keyword.rsplit_once('/').and_then(|(parent, _)| schema.pointer(parent)).unwrap_or(schema)
}

fn properties(schema: &Value) -> Vec<&str> {
    let properties = schema.get("properties").and_then(Value::as_object);
    properties.into_iter().flat_map(|map| map.keys().map(String::as_str)).collect()
}

fn report(
    error: &ValidationError<'_>,
    schema: &Value,
    pointer: &str,
    origin: Origin<'_>,
    findings: &mut Findings,
) {
    let around = around(error, schema);
    if let ValidationErrorKind::AdditionalProperties { unexpected } = error.kind() {
        let known = properties(around);
        for name in unexpected {
            let at = format!("{pointer}/{}", escape(name));
            let help = match name.contains(is_strange_space) {
                true => Some(rewrite::NO_BREAK_SPACE.into()),
                // In `{a: 0,9}`, the comma begins another field.
                false if name.starts_with(|c: char| c.is_ascii_digit()) => {
                    Some("if a decimal comma comes before it, write a point, as in `0.9`".into())
                }
                false => did_you_mean(name, known.iter().copied()),
            };
            let help = help.unwrap_or_else(|| format!("the fields here are {}", list(&known)));
            let message = format!("unknown field {}", quoted(name));
            findings.error(origin, "unknown-field", at, message).at_key().help(help);
        }
    } else if let Some(Explanation { code, message, help }) = explain(error, around, schema) {
        findings.error(origin, code, pointer, message).optional_help(help);
    }
}

struct Explanation {
    code: &'static str,
    message: String,
    help: Option<String>,
}

impl Explanation {
    fn new(code: &'static str, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), help: None }
    }

    fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }
}

/// Explains a violation. Returns `None` if another violation explains the same better.
fn explain(error: &ValidationError<'_>, around: &Value, schema: &Value) -> Option<Explanation> {
    let value = error.instance();
    let shown = excerpt(value);
    Some(match error.kind() {
        ValidationErrorKind::Required { property } => {
            let name = property.as_str().unwrap_or_default();
            let explanation = Explanation::new("missing-field", format!("the field `{name}` is missing"));
            match description(around, name, schema) {
                Some(description) => explanation.help(format!("`{name}`: {description}")),
                None => explanation,
            }
        }
        ValidationErrorKind::Type { kind } if value.is_null() => {
            let name = error.instance_path().as_str().rsplit('/').next().unwrap_or_default();
            Explanation::new(
                "wrong-type",
                format!("`{name}` has no value, expected {}", expected(kind, around)),
            )
            .help("give it a value, or leave the line out where it is optional")
        }
        ValidationErrorKind::Type { kind } => {
            let message = format!("expected {}, found {}", expected(kind, around), found(value));
            // A value with a format, such as a duration, needs more than quotes.
            let help = rewrite::as_type(value, kind).filter(|_| value.is_string() || !is_formatted(around));
            Explanation { code: "wrong-type", message, help }
        }
        ValidationErrorKind::Enum { options } => {
            let options: Vec<&str> =
                options.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
            match error.instance_path().as_str() {
                "/spec/catalog/edition" => unknown_edition(&shown, &options),
                _ => one_of(value, &options),
            }
        }
        ValidationErrorKind::Constant { expected_value } => {
            one_of(value, &[expected_value.as_str().unwrap_or_default()])
        }
        ValidationErrorKind::Minimum { .. }
        | ValidationErrorKind::Maximum { .. }
        | ValidationErrorKind::ExclusiveMinimum { .. }
        | ValidationErrorKind::ExclusiveMaximum { .. } => {
            Explanation::new("out-of-range", format!("{shown} is out of range, expected {}", range(around)))
        }
        ValidationErrorKind::MinLength { .. } | ValidationErrorKind::MinItems { limit: 1 } => {
            Explanation::new("empty", "must not be empty")
        }
        ValidationErrorKind::MaxLength { limit } => {
            Explanation::new("too-long", format!("{shown} is longer than {limit} characters"))
        }
        ValidationErrorKind::MinItems { .. } | ValidationErrorKind::MaxItems { .. } => {
            wrong_count(value, around)
        }
        ValidationErrorKind::Format { format } if format == "date-time" => {
            Explanation::new("invalid-value", format!("{shown} is not a valid time"))
                .help(rewrite::as_time(value.as_str().unwrap_or_default()))
        }
        ValidationErrorKind::Format { format } => {
            let text = value.as_str().unwrap_or_default();
            let unit = UNITS.iter().find(|(name, _)| name == format).and_then(|(_, parse)| parse(text).err());
            Explanation::new(
                "invalid-value",
                unit.map_or_else(|| format!("{shown} is not a valid {format}"), |unit| unit.to_string()),
            )
        }
        // The violated format of a unit explains the same better.
        ValidationErrorKind::Pattern { .. } if is_formatted(around) => return None,
        ValidationErrorKind::Pattern { .. } if error.instance_path().as_str() == "/spec/country" => {
            wrong_code(value, "country", 2, "ISO 3166, such as `DE` or `US-CA`")
        }
        ValidationErrorKind::Pattern { .. } if CURRENCIES.contains(&error.instance_path().as_str()) => {
            wrong_code(value, "currency", 3, "ISO 4217, such as `EUR`")
        }
        ValidationErrorKind::Pattern { pattern } => {
            let explanation = Explanation::new(
                "invalid-value",
                format!("{shown} has characters that are not allowed here"),
            );
            match (value.as_str(), around.get("description").and_then(Value::as_str)) {
                (Some(text), _) if pattern == DNS_LABEL => {
                    explanation.help(format!("use `a` to `z`, digits and `-`, such as `{}`", dns_label(text)))
                }
                (_, Some(description)) => explanation.help(description),
                _ => explanation,
            }
        }
        _ => Explanation::new("invalid-value", error.to_string()),
    })
}

/// Returns whether a field contains text of a certain format, such as a duration or a time.
fn is_formatted(schema: &Value) -> bool {
    schema.get("format").is_some()
}

fn wrong_count(value: &Value, around: &Value) -> Explanation {
    let bound = |name: &str| around.get(name).and_then(Value::as_u64);
    let wanted = match (bound("minItems"), bound("maxItems")) {
        (Some(least), Some(most)) if least == most => format!("{least}"),
        (Some(least), Some(most)) => format!("{least} to {most}"),
        (Some(least), None) => format!("{least} or more"),
        (None, most) => format!("at most {}", most.unwrap_or_default()),
    };
    let count = value.as_array().map_or(0, Vec::len);
    Explanation::new("wrong-count", format!("{count} given, expected {wanted}"))
}

fn one_of(value: &Value, options: &[&str]) -> Explanation {
    let near = value.as_str().and_then(|text| did_you_mean(text, options.iter().copied()));
    Explanation::new("unknown-value", format!("{} is not allowed here", excerpt(value)))
        .help(near.unwrap_or_else(|| format!("expected one of {}", list(options))))
}

/// The fields with the code of a currency.
const CURRENCIES: [&str; 2] = ["/spec/currency", "/spec/catalog/currency"];

fn wrong_code(value: &Value, what: &str, letters: usize, standard: &str) -> Explanation {
    let text = value.as_str().unwrap_or_default().to_ascii_uppercase();
    let help = match is_code(&text, letters) {
        true => format!("write `{text}`"),
        false => format!("write its code of {standard}"),
    };
    Explanation::new("invalid-value", format!("{} is not the code of a {what}", excerpt(value))).help(help)
}

/// Suggests no similar edition: that would silently choose other figures.
fn unknown_edition(shown: &str, editions: &[&str]) -> Explanation {
    Explanation::new(
        "unknown-value",
        format!("this version of QONNECT has no edition {shown} of the catalog"),
    )
    .help(format!("upgrade `qonnect` and all leads, or write one of {}", list(editions)))
}

/// Returns the description of a property, or else that of its type.
fn description<'a>(around: &'a Value, name: &str, schema: &'a Value) -> Option<&'a str> {
    let property = around.get("properties")?.get(name)?;
    let own = property.get("description").and_then(Value::as_str);
    own.or_else(|| {
        let target = property.get("$ref")?.as_str()?.strip_prefix('#')?;
        schema.pointer(target)?.get("description")?.as_str()
    })
}

fn expected(kind: &TypeKind, around: &Value) -> String {
    // The description of a unit names the unit. Other formats, such as `uint32`, belong to fields with descriptions of
    // their own.
    let is_unit = UNITS.iter().any(|(name, _)| around["format"] == *name);
    if let Some(unit) = around["description"].as_str().filter(|_| is_unit) {
        return unit.to_string();
    }
    let name = |kind: jsonschema::JsonType| match kind.as_str() {
        "object" => "a map",
        "array" => "a list",
        "string" => "a text",
        "integer" => "a whole number",
        "number" => "a number",
        "boolean" => "true or false",
        _ => "nothing",
    };
    match kind {
        TypeKind::Single(kind) => name(*kind).into(),
        TypeKind::Multiple(kinds) => kinds.iter().map(name).collect::<Vec<_>>().join(" or "),
    }
}

fn found(value: &Value) -> String {
    match value {
        Value::Object(_) => "a map".into(),
        Value::Array(_) => "a list".into(),
        Value::String(_) => format!("the text {}", excerpt(value)),
        Value::Number(number) => format!("the number {number}"),
        Value::Bool(truth) => format!("{truth}"),
        Value::Null => "nothing".into(),
    }
}

fn range(schema: &Value) -> String {
    // Schemas contain 1.0 where users write 1.
    let bound = |name: &str| schema.get(name).and_then(Value::as_f64);
    match (bound("minimum"), bound("maximum")) {
        (Some(least), Some(most)) => format!("{least} to {most}"),
        (Some(least), None) => format!("{least} or more"),
        (None, most) => format!("at most {}", most.unwrap_or_default()),
    }
}

/// The pattern of all names in [`crate::documents`].
const DNS_LABEL: &str = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$";

/// Returns whether a text is a DNS label (RFC 1123), as the names of documents and components must be.
pub fn is_dns_label(text: &str) -> bool {
    text.len() <= 63 && dns_label(text) == text
}

/// Returns the DNS label that is most similar to a text.
fn dns_label(text: &str) -> String {
    let plain: String = text
        .to_lowercase()
        .chars()
        .map(|c| if c.is_ascii_lowercase() || c.is_ascii_digit() { c } else { '-' })
        .collect();
    let label = plain.trim_matches('-').chars().take(63).collect::<String>();
    if label.is_empty() { "name".into() } else { label }
}
