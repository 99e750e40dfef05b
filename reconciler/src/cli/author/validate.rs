//! `qonnect validate`: checks repositories, folders or files, and reports all errors at once.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::bail;
use clap::{ColorChoice, ValueEnum};
use jiff::Timestamp;
use qonnect_schema::diagnostic::{self, Diagnostic, Severity};
use qonnect_schema::tree::Tree;
use qonnect_schema::validate;

use crate::cli::Status;
use crate::cli::shared::repository::locate;
use crate::cli::shared::{files, output};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Every document is checked together with the rest of its repository.

Examples:
  # Check the repository that contains the current folder
  qonnect validate

  # Report only errors of one application
  qonnect validate apps/bookinfo

  # Fail on warnings, too
  qonnect validate --strict clusters/fog-cost.yaml

  # Write a report for CI systems that show test results
  qonnect validate --output junit > junit.xml

Output formats:
  text    for people, with the line of each error
  json    an array of findings
  github  annotations of GitHub Actions
  sarif   SARIF 2.1.0, for code scanners
  junit   JUnit XML, with one test for each file

Exit status:
  0  no errors
  1  errors, or with --strict warnings
  2  the command could not run")]
pub(crate) struct Args {
    /// Repositories, folders or files to check
    #[arg(value_name = "PATH", default_value = ".")]
    paths: Vec<PathBuf>,
    /// Output format
    #[arg(long, short, value_name = "FORMAT", value_enum, default_value_t = Output::Text)]
    output: Output,
    /// Fail on warnings, too
    #[arg(long)]
    strict: bool,
    /// When to use colours; `auto` uses them in a terminal, unless NO_COLOR is set
    #[arg(long, value_name = "WHEN", value_enum, default_value_t = ColorChoice::Auto)]
    color: ColorChoice,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Output {
    Text,
    Json,
    Github,
    Sarif,
    Junit,
}

pub(crate) fn run(args: Args) -> Status {
    let mut selected: BTreeMap<PathBuf, Vec<String>> = BTreeMap::new();
    for path in &args.paths {
        let (root, inside) = locate(path)?;
        selected.entry(root).or_default().push(inside);
    }
    let mut results = Results::default();
    for (root, paths) in &selected {
        results.check(root, paths)?;
    }
    let text = format(&results, args.output, args.strict)?;
    let colours = match args.color {
        ColorChoice::Auto => anstream::ColorChoice::Auto,
        ColorChoice::Always => anstream::ColorChoice::Always,
        ColorChoice::Never => anstream::ColorChoice::Never,
    };
    output::print_coloured(&text, colours)?;
    let failed = results.findings.iter().any(|finding| finding.severity.fails(args.strict));
    Ok(ExitCode::from(u8::from(failed)))
}

/// The findings of one or more repositories. Paths are relative to the current folder, so that the user can open them.
#[derive(Debug, Default)]
struct Results {
    findings: Vec<Diagnostic>,
    /// The selected files.
    sources: Tree,
}

impl Results {
    /// Checks a repository, and adds the findings in the selected paths.
    fn check(&mut self, root: &Path, paths: &[String]) -> anyhow::Result<()> {
        let tree = files::tree(root)?;
        for path in paths {
            if !tree.keys().any(|file| concerns(path, file)) {
                bail!("{} contains no files of QONNECT", root.join(path).display());
            }
        }
        let is_selected = |file: &str| paths.iter().any(|path| concerns(path, file));
        let checked = validate::repository(&tree, "", Timestamp::UNIX_EPOCH);
        let paths = DisplayPaths::new(root);
        for mut finding in
            checked.findings.into_iter().chain(checked.notes).filter(|finding| is_selected(&finding.file))
        {
            finding.file = paths.display(&finding.file);
            self.findings.push(finding);
        }
        let sources = tree.into_iter().filter(|(file, _)| is_selected(file));
        self.sources.extend(sources.map(|(file, entry)| (paths.display(&file), entry)));
        Ok(())
    }

    fn documents(&self) -> impl Iterator<Item = &str> {
        let files = self.sources.keys().map(String::as_str);
        files.filter(|path| path.ends_with(".yaml") || path.ends_with(".yml"))
    }

    fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.severity == severity).count()
    }
}

/// Returns whether `file` is selected, or stands for the folder around the selection, as for an application that is left out.
fn concerns(selected: &str, file: &str) -> bool {
    contains(selected, file) || contains(file, selected)
}

/// Returns whether `file` is the selected file, or is inside the selected folder. An empty selection is the root.
fn contains(selected: &str, file: &str) -> bool {
    let is_inside = || file.strip_prefix(selected).is_some_and(|rest| rest.starts_with('/'));
    selected.is_empty() || file == selected || is_inside()
}

/// Converts paths in a repository to paths that work in the current folder.
struct DisplayPaths {
    root: PathBuf,
    current: PathBuf,
}

impl DisplayPaths {
    fn new(root: &Path) -> Self {
        let current = std::env::current_dir().and_then(|folder| folder.canonicalize()).unwrap_or_default();
        Self { root: root.into(), current }
    }

    fn display(&self, file: &str) -> String {
        let full = self.root.join(file);
        let common =
            self.current.ancestors().find(|folder| full.starts_with(folder)).unwrap_or(Path::new(""));
        // A path with `..` is clear only inside the repository.
        if !common.starts_with(&self.root) && common != self.current {
            return full.to_string_lossy().into_owned();
        }
        let up = self.current.components().count() - common.components().count();
        let down = full.strip_prefix(common).expect("the common folder is a prefix");
        let path: PathBuf = std::iter::repeat_n(Path::new(".."), up).chain([down]).collect();
        path.to_string_lossy().into_owned()
    }
}

fn format(results: &Results, output: Output, strict: bool) -> anyhow::Result<String> {
    Ok(match output {
        Output::Text => {
            diagnostic::text(&results.findings, &results.sources, true) + &summary(results) + "\n"
        }
        Output::Json => serde_json::to_string_pretty(&results.findings)? + "\n",
        Output::Github => diagnostic::github(&results.findings),
        Output::Sarif => {
            serde_json::to_string_pretty(&diagnostic::sarif(&results.findings, env!("CARGO_PKG_VERSION")))?
                + "\n"
        }
        Output::Junit => diagnostic::junit(&results.findings, results.documents(), strict),
    })
}

/// Returns the last line, such as `error: 2 errors, 1 warning in 14 files`.
fn summary(results: &Results) -> String {
    let count = |number: usize, noun: &str| match number {
        1 => format!("1 {noun}"),
        number => format!("{number} {noun}s"),
    };
    let files = count(results.documents().count(), "file");
    match (results.count(Severity::Error), results.count(Severity::Warning)) {
        (0, 0) => format!("ok: {files}"),
        (0, warnings) => format!("warning: {} in {files}", count(warnings, "warning")),
        (errors, 0) => format!("error: {} in {files}", count(errors, "error")),
        (errors, warnings) => {
            format!("error: {}, {} in {files}", count(errors, "error"), count(warnings, "warning"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selection_contains_its_files() {
        assert!(contains("", "fleet.yaml"));
        assert!(contains("apps/shop", "apps/shop/web.yaml"));
        assert!(contains("apps/shop/web.yaml", "apps/shop/web.yaml"));
        assert!(!contains("apps/shop", "apps/shop-2/web.yaml"));
        assert!(!contains("apps/shop/web.yaml", "apps/shop"));
    }

    #[test]
    fn paths_work_in_the_current_folder() {
        let shown = |current: &str| {
            let paths = DisplayPaths { root: "/r".into(), current: current.into() };
            paths.display("apps/shop/web.yaml")
        };
        assert_eq!(shown("/r"), "apps/shop/web.yaml");
        assert_eq!(shown("/r/apps/shop"), "web.yaml");
        assert_eq!(shown("/r/clusters"), "../apps/shop/web.yaml");
        assert_eq!(shown("/"), "r/apps/shop/web.yaml");
        assert_eq!(shown("/elsewhere"), "/r/apps/shop/web.yaml");
    }

    #[test]
    fn a_summary_counts_errors_and_warnings() {
        let finding = |severity| Diagnostic {
            severity,
            code: String::new(),
            file: String::new(),
            place: None,
            pointer: String::new(),
            message: String::new(),
            help: None,
            application: None,
        };
        let mut results = Results::default();
        results.sources.insert("fleet.yaml".into(), qonnect_schema::tree::Entry::file(""));
        assert_eq!(summary(&results), "ok: 1 file");
        results.findings.push(finding(Severity::Warning));
        assert_eq!(summary(&results), "warning: 1 warning in 1 file");
        results.findings.extend([finding(Severity::Error), finding(Severity::Error)]);
        assert_eq!(summary(&results), "error: 2 errors, 1 warning in 1 file");
    }
}
