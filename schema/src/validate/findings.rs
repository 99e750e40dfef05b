//! Collects findings, and determines their positions once all are known.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::diagnostic::{Diagnostic, Place, Severity};
use crate::revision::hosts::WIDE_HOST;
use crate::revision::quota::UNBOUNDED;
use crate::scope::CLUSTER_SCOPED;
use crate::tree::Tree;
use crate::yaml::{self, Dialect, Fault, Limits, Node, Part, Range};

/// The highest number of findings that are stored for a revision. Users fix the first ones first.
const FINDINGS_MAX: usize = 1_000;

/// The document that a finding is about.
#[derive(Debug, Clone, Copy)]
pub(super) struct Origin<'a> {
    pub(super) file: &'a str,
    /// The position of the document in the file, from zero.
    pub(super) document: usize,
    pub(super) dialect: Dialect,
    /// The application that the file belongs to.
    pub(super) application: Option<&'a str>,
}

impl<'a> Origin<'a> {
    pub(super) fn document(file: &'a str, application: Option<&'a str>) -> Self {
        Self { file, document: 0, dialect: Dialect::Strict, application }
    }

    pub(super) fn manifest(file: &'a str, document: usize, application: &'a str) -> Self {
        Self { file, document, dialect: Dialect::Kubernetes, application: Some(application) }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Finding {
    diagnostic: Diagnostic,
    at: At,
}

#[derive(Debug, Clone)]
enum At {
    File,
    Range(Range),
    Pointer { document: usize, dialect: Dialect, part: Part },
}

impl At {
    fn value(origin: Origin<'_>) -> Self {
        Self::Pointer { document: origin.document, dialect: origin.dialect, part: Part::Value }
    }
}

impl Finding {
    pub(super) fn help(&mut self, help: impl Into<String>) -> &mut Self {
        self.diagnostic.help = Some(help.into());
        self
    }

    pub(super) fn optional_help(&mut self, help: Option<impl Into<String>>) {
        self.diagnostic.help = help.map(Into::into);
    }

    /// Underlines the key instead of the value.
    pub(super) fn at_key(&mut self) -> &mut Self {
        if let At::Pointer { part, .. } = &mut self.at {
            *part = Part::Key;
        }
        self
    }
}

#[derive(Debug, Default)]
pub(super) struct Findings {
    list: Vec<Finding>,
    repaired: Vec<Repaired>,
}

/// A place in a document that was repaired to make it readable.
#[derive(Debug, Clone)]
struct Repaired {
    file: String,
    pointer: String,
    /// The number of findings before the repair. Later ones at this place are about the repair, so they are dropped.
    after: usize,
}

impl Findings {
    pub(super) fn error(
        &mut self,
        origin: Origin<'_>,
        code: &str,
        pointer: impl Into<String>,
        message: impl Into<String>,
    ) -> &mut Finding {
        self.push(Severity::Error, origin, code, pointer.into(), message.into(), At::value(origin))
    }

    pub(super) fn warning(
        &mut self,
        origin: Origin<'_>,
        code: &str,
        pointer: impl Into<String>,
        message: impl Into<String>,
    ) -> &mut Finding {
        self.push(Severity::Warning, origin, code, pointer.into(), message.into(), At::value(origin))
    }

    pub(super) fn note(
        &mut self,
        origin: Origin<'_>,
        code: &str,
        pointer: String,
        message: String,
    ) -> &mut Finding {
        self.push(Severity::Note, origin, code, pointer, message, At::value(origin))
    }

    /// Reports an error in a file as a whole.
    pub(super) fn file_error(
        &mut self,
        origin: Origin<'_>,
        code: &str,
        message: impl Into<String>,
    ) -> &mut Finding {
        self.push(Severity::Error, origin, code, String::new(), message.into(), At::File)
    }

    pub(super) fn file_warning(
        &mut self,
        origin: Origin<'_>,
        code: &str,
        message: impl Into<String>,
    ) -> &mut Finding {
        self.push(Severity::Warning, origin, code, String::new(), message.into(), At::File)
    }

    pub(super) fn fault(&mut self, origin: Origin<'_>, fault: Fault) {
        let at = At::Range(fault.range);
        let finding = self.push(Severity::Error, origin, fault.code, String::new(), fault.message, at);
        finding.diagnostic.help = fault.help;
    }

    fn push(
        &mut self,
        severity: Severity,
        origin: Origin<'_>,
        code: &str,
        pointer: String,
        message: String,
        at: At,
    ) -> &mut Finding {
        let diagnostic = Diagnostic {
            severity,
            code: code.into(),
            file: origin.file.into(),
            place: None,
            pointer,
            message,
            help: None,
            application: origin.application.map(Into::into),
        };
        self.list.push(Finding { diagnostic, at });
        self.list.last_mut().expect("one was just pushed")
    }

    /// Adds the findings of another check, as if they had just been found.
    pub(super) fn extend(&mut self, others: &Self) {
        let before = self.list.len();
        self.list.extend(others.list.iter().cloned());
        let shifted = |repaired: &Repaired| Repaired { after: repaired.after + before, ..repaired.clone() };
        self.repaired.extend(others.repaired.iter().map(shifted));
    }

    /// Ignores all further findings at this pointer, below it and above it.
    pub(super) fn repaired(&mut self, origin: Origin<'_>, pointer: String) {
        self.repaired.push(Repaired { file: origin.file.into(), pointer, after: self.list.len() });
    }

    /// Returns whether a part of a file was repaired whose pointer `matters`, so that conclusions from it are
    /// uncertain.
    pub(super) fn is_repaired(&self, file: &str, matters: impl Fn(&str) -> bool) -> bool {
        self.repaired.iter().any(|repaired| repaired.file == file && matters(&repaired.pointer))
    }

    fn drop_repaired(&mut self) {
        let below =
            |a: &str, b: &str| a.strip_prefix(b).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        let mut at = 0;
        self.list.retain(|Finding { diagnostic, .. }| {
            at += 1;
            !self.repaired.iter().any(|repaired| {
                repaired.after < at
                    && repaired.file == diagnostic.file
                    && (below(&diagnostic.pointer, &repaired.pointer)
                        || below(&repaired.pointer, &diagnostic.pointer))
            })
        });
    }

    pub(super) fn len(&self) -> usize {
        self.list.len()
    }

    pub(super) fn errors(&self) -> impl Iterator<Item = &Diagnostic> {
        self.list.iter().map(|finding| &finding.diagnostic).filter(|found| found.severity == Severity::Error)
    }

    /// Returns the errors and warnings, and the notes, each sorted by file and position. Only files with findings are parsed again.
    pub(super) fn into_diagnostics(mut self, tree: &Tree) -> [Vec<Diagnostic>; 2] {
        self.drop_repaired();
        let mut by_file: BTreeMap<String, Vec<Finding>> = BTreeMap::new();
        for finding in self.list {
            by_file.entry(finding.diagnostic.file.clone()).or_default().push(finding);
        }
        let mut diagnostics = Vec::new();
        for (file, findings) in by_file {
            let bytes = tree.get(&file).and_then(|entry| entry.bytes()).unwrap_or_default();
            let mut source = Source::new(bytes);
            let start = diagnostics.len();
            for Finding { mut diagnostic, at } in findings {
                diagnostic.place = source.place(&at, &diagnostic.pointer);
                diagnostics.push(diagnostic);
            }
            let place = |found: &Diagnostic| found.place.map_or((0, 0), |place| (place.start, place.end));
            diagnostics[start..].sort_by(|a, b| {
                let key = |found: &'_ Diagnostic| (place(found), found.severity);
                key(a).cmp(&key(b)).then_with(|| (&a.code, &a.message).cmp(&(&b.code, &b.message)))
            });
        }
        diagnostics.dedup();
        let (notes, others) = diagnostics.into_iter().partition(|found| found.severity == Severity::Note);
        [others, notes].map(shorten)
    }
}

/// Keeps the first errors, and the first warnings if there is room left.
fn shorten(diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
    if diagnostics.len() <= FINDINGS_MAX {
        return diagnostics;
    }
    let errors = diagnostics.iter().filter(|found| found.severity == Severity::Error).count();
    let mut warnings_left = FINDINGS_MAX.saturating_sub(errors);
    let mut errors_left = FINDINGS_MAX;
    let mut judged = BTreeSet::new();
    let keep = |found: &Diagnostic| {
        // Leads judge these by their findings, however many errors other applications have.
        if [WIDE_HOST, CLUSTER_SCOPED, UNBOUNDED].contains(&found.code.as_str())
            && judged.insert((found.code.clone(), found.application.clone()))
        {
            return true;
        }
        let left = if found.severity == Severity::Error { &mut errors_left } else { &mut warnings_left };
        let some_left = *left > 0;
        *left = left.saturating_sub(1);
        some_left
    };
    diagnostics.into_iter().filter(keep).collect()
}

/// A file with findings. It is parsed once for each dialect, and its lines are counted once.
struct Source<'a> {
    bytes: &'a [u8],
    /// The text of the file, which positions refer to. The file as it is if it has none.
    text: Cow<'a, [u8]>,
    /// The byte offset of each line.
    lines: Vec<usize>,
    trees: [Option<Vec<Node>>; 2],
}

impl<'a> Source<'a> {
    fn new(bytes: &'a [u8]) -> Self {
        let text = match yaml::text(bytes) {
            Ok(Cow::Owned(text)) => Cow::Owned(text.into_bytes()),
            _ => Cow::Borrowed(bytes),
        };
        let starts = text.iter().enumerate().filter(|(_, byte)| **byte == b'\n').map(|(at, _)| at + 1);
        let lines = std::iter::once(0).chain(starts).collect();
        Self { bytes, text, lines, trees: [None, None] }
    }

    fn place(&mut self, at: &At, pointer: &str) -> Option<Place> {
        match at {
            At::File => None,
            At::Range(range) => Some(self.of_range(range)),
            At::Pointer { document, dialect, part } => {
                let bytes = self.bytes;
                let trees = self.trees[*dialect as usize]
                    .get_or_insert_with(|| yaml::parse(bytes, *dialect, &Limits::MANIFESTS).0);
                let range = trees.get(*document)?.locate(pointer, *part);
                Some(self.of_range(&range))
            }
        }
    }

    fn of_range(&self, range: &Range) -> Place {
        let start = range.start.min(self.text.len());
        let line = self.lines.partition_point(|line| *line <= start) - 1;
        let before = &self.text[self.lines[line]..start];
        let column = String::from_utf8_lossy(before).chars().count();
        let number = |value: usize| u32::try_from(value).unwrap_or(u32::MAX);
        Place {
            line: number(line + 1),
            column: number(column + 1),
            start: number(start),
            end: number(range.end.clamp(start, self.text.len())),
        }
    }
}
