//! Findings as text for terminals, drawn below the line as rustc does.

use annotate_snippets::{AnnotationKind, Level, Origin, Renderer, Snippet, normalize_untrusted_str};

use super::finding::{Diagnostic, Place, Severity};
use crate::tree::Tree;
use crate::yaml;

/// The maximum number of bytes that are shown of a line. Longer lines are rarely written by hand.
const LINE_MAX: usize = 512;

/// Draws each finding, followed by an empty line. `tree` contains the files that they are about.
pub fn text(findings: &[Diagnostic], tree: &Tree, colours: bool) -> String {
    let renderer = if colours { Renderer::styled() } else { Renderer::plain() };
    findings.iter().map(|finding| one(finding, tree, &renderer) + "\n\n").collect()
}

fn one(finding: &Diagnostic, tree: &Tree, renderer: &Renderer) -> String {
    let level = match finding.severity {
        Severity::Error => Level::ERROR,
        Severity::Warning => Level::WARNING,
        Severity::Note => Level::NOTE,
    };
    let title = level.primary_title(normalize_untrusted_str(&finding.message)).id(finding.code.clone());
    // A line break in the name of a file must not begin a line of its own, which CI could take for a command.
    let file = normalize_untrusted_str(&finding.file).replace('\n', "␊");
    let bytes = tree.get(&finding.file).and_then(|entry| entry.bytes());
    let source = bytes.and_then(|bytes| yaml::text(bytes).ok());
    let group = match (finding.place, &source) {
        (Some(place), Some(source)) if !is_in_secret(source, place) => {
            title.element(snippet(source, place, &file))
        }
        (Some(place), _) => {
            let origin = Origin::path(file.clone()).line(place.line as usize);
            title.element(origin.char_column(place.column as usize))
        }
        (None, _) => title.element(Origin::path(file.clone())),
    };
    let group = match &finding.help {
        Some(help) => group.element(Level::HELP.message(normalize_untrusted_str(help))),
        None => group,
    };
    renderer.render(&[group])
}

/// Returns whether a place may be in a Secret, whose lines are never shown. It goes by words, because the YAML may be invalid.
fn is_in_secret(source: &str, place: Place) -> bool {
    let (mut from, mut to, mut at) = (0, source.len(), 0);
    for line in source.split_inclusive('\n') {
        if line.strip_prefix("---").is_some_and(|rest| rest.starts_with(char::is_whitespace)) {
            if at > place.start as usize {
                to = at;
                break;
            }
            from = at;
        }
        at += line.len();
    }
    let document = &source[from..to];
    // A stray `---` leaves a part of a Secret without its kind, or with that of a kubeconfig in it.
    has_secret(if document.contains("kind") && document.contains("metadata") { document } else { source })
}

fn has_secret(text: &str) -> bool {
    let words = || text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let has = |wanted: &str| words().any(|word| word == wanted);
    let is_kind = |(key, value): (&str, &str)| {
        key.eq_ignore_ascii_case("kind") && value.to_ascii_lowercase().starts_with("secret")
    };
    words().zip(words().skip(1)).any(is_kind) || has("stringData") || (has("Secret") && has("data"))
}

/// Returns the first line that a finding is about.
fn snippet<'a>(
    source: &'a str,
    place: Place,
    path: &'a str,
) -> Snippet<'a, annotate_snippets::Annotation<'a>> {
    let start = source.floor_char_boundary(place.start as usize);
    let from = source[..start].rfind('\n').map_or(0, |at| at + 1);
    let line_end = source[start..].find('\n').map_or(source.len(), |at| start + at);
    let end = source.floor_char_boundary(place.end as usize).clamp(start, line_end);
    let from = if start - from > LINE_MAX { source.floor_char_boundary(start - LINE_MAX / 2) } else { from };
    let to = line_end.min(source.floor_char_boundary(end.min(start + LINE_MAX) + LINE_MAX));
    let span = (start - from)..(end.min(to) - from);
    Snippet::source(&source[from..to])
        .line_start(place.line as usize)
        .path(path)
        .annotation(AnnotationKind::Primary.span(span))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tree::Entry;

    fn finding(file: &str, place: Option<Place>) -> Diagnostic {
        Diagnostic {
            severity: Severity::Error,
            code: "unknown-field".into(),
            file: file.into(),
            place,
            pointer: "/spec/x".into(),
            message: "unknown field `x`".into(),
            help: Some("did you mean `y`?".into()),
            application: None,
        }
    }

    #[test]
    fn a_finding_is_drawn_under_its_line() {
        let tree = Tree::from([("a.yaml".into(), Entry::file("spec:\n  ä: {x: 1}\n  z: 2\n"))]);
        let place = Place { line: 2, column: 7, start: 13, end: 14 };
        let drawn = text(&[finding("a.yaml", Some(place))], &tree, false);
        let wanted = "\
error[unknown-field]: unknown field `x`
 --> a.yaml:2:7
  |
2 |   ä: {x: 1}
  |       ^
  |
  = help: did you mean `y`?

";
        assert_eq!(drawn, wanted);
    }

    #[test]
    fn a_finding_without_a_place_or_a_source_names_the_file() {
        let drawn = text(&[finding("a.yaml", None)], &Tree::new(), false);
        assert!(drawn.contains("--> a.yaml\n"), "{drawn}");
        let place = Place { line: 3, column: 9, start: 99, end: 99 };
        let drawn = text(&[finding("a.yaml", Some(place))], &Tree::new(), false);
        assert!(drawn.contains("--> a.yaml:3:9\n"), "{drawn}");
    }

    #[test]
    fn control_characters_are_removed_and_long_lines_are_cut() {
        let long = format!("a: \u{1b}[2J{}\n", "é".repeat(100_000));
        let tree = Tree::from([("a.yaml".into(), Entry::file(&long))]);
        for start in [3, 100_001] {
            let place = Place { line: 1, column: 1, start, end: 200_000 };
            let drawn = text(&[finding("a.yaml", Some(place))], &tree, false);
            assert!(!drawn.contains('\u{1b}'));
            assert!(drawn.chars().count() < 4_000, "{}", drawn.len());
        }
    }
}
