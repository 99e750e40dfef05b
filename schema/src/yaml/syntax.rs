//! Explains syntax errors, so that the message names what the user has to change.

use serde_yaml::granit_parser::{ErrorKind, ScanError};

use super::fault::Fault;
use super::options::Limits;
use super::tree::Range;

/// Returns the syntax error that the parser has found in `text`, with its probable cause.
pub(super) fn explain(error: &ScanError, text: &str, limits: &Limits) -> Fault {
    let mut at = error.marker().byte_offset().unwrap_or(0).min(text.len());
    let (code, message, help) = match error.kind() {
        ErrorKind::RecursionLimitExceeded => {
            ("nested-too-deep", format!("nested more than {} levels deep", limits.depth), None)
        }
        ErrorKind::TabNotAllowed | ErrorKind::TabInBlockIndentation => {
            at -= usize::from(text[..at].ends_with('\t'));
            ("yaml-syntax", "a tab instead of spaces".into(), Some("indent with spaces"))
        }
        ErrorKind::UnknownAnchor => {
            ("yaml-syntax", "an alias to an anchor that is not defined above it".into(), None)
        }
        kind => {
            if let Some(fault) = fence(text, at).or_else(|| lookalike(text, at)) {
                return fault;
            }
            let help = matches!(kind, ErrorKind::SimpleKeyExpected | ErrorKind::ExpectedBlockMappingKey)
                .then_some("is a colon missing, or is a line indented too far or too little?");
            match kind {
                // The library would name the character, which may be part of a password.
                ErrorKind::UnexpectedCharacter { .. } => (
                    "yaml-syntax",
                    "invalid YAML: unexpected character".into(),
                    Some("put the value in quotes"),
                ),
                _ => ("yaml-syntax", format!("invalid YAML: {kind}"), help),
            }
        }
    };
    let end = text[at..].chars().next().map_or(at, |c| at + c.len_utf8());
    Fault { code, range: at..end, message, help: help.map(Into::into) }
}

/// Finds the line that begins or ends a block of code in Markdown. People copy it together with the YAML from a page.
fn fence(text: &str, at: usize) -> Option<Fault> {
    let blank = |c: char| c.is_whitespace() || c == '\u{feff}';
    let first = text.len() - text.trim_start_matches(blank).len();
    let line = [line(text, first), line(text, at)].into_iter().find(|line| {
        let text = text[line.clone()].trim_start_matches(blank);
        text.starts_with("```") || text.starts_with("~~~")
    })?;
    Some(Fault {
        code: "yaml-syntax",
        range: line,
        message: "this line is Markdown, not YAML".into(),
        help: Some("remove the lines that enclose the YAML".into()),
    })
}

/// Finds a character that looks like a space or a colon of YAML but is another one. It is in the line of the error, or
/// in the line with content before it, where YAML expects the usual character.
fn lookalike(text: &str, at: usize) -> Option<Fault> {
    let own = line(text, at);
    let before = text[..own.start].trim_end().len();
    let (found, usual) = [line(text, before), own].into_iter().find_map(|line| in_line(text, line))?;
    let character = text[found.clone()].chars().next()?;
    Some(Fault {
        code: "yaml-syntax",
        range: found,
        message: format!("{} instead of a {usual}", name(character)),
        help: Some(format!("replace it by a usual {usual}")),
    })
}

fn in_line(text: &str, line: Range) -> Option<(Range, &'static str)> {
    let content = &text[line.clone()];
    if content.trim_start().starts_with('#') {
        return None;
    }
    let range = |at: usize, character: char| line.start + at..line.start + at + character.len_utf8();
    let indent = content.char_indices().take_while(|(_, c)| c.is_whitespace());
    let key_end = content.find(':').map(|colon| colon + 1);
    let after_key = key_end.and_then(|at| Some((at, content[at..].chars().next()?)));
    if let Some((at, space)) = indent.chain(after_key).find(|(_, c)| is_strange_space(*c)) {
        return Some((range(at, space), "space"));
    }
    let colon = content.find('：').filter(|_| key_end.is_none())?;
    Some((range(colon, '：'), "colon"))
}

/// Returns whether a character looks like a space but does not separate anything in YAML.
pub fn is_strange_space(character: char) -> bool {
    character.is_whitespace() && !character.is_ascii()
}

fn name(character: char) -> String {
    match character {
        '\u{a0}' => "a no-break space".into(),
        '：' => "a full-width colon".into(),
        other => format!("the character U+{:04X}", other as u32),
    }
}

/// Returns the line that contains a position, without its line break.
fn line(text: &str, at: usize) -> Range {
    let start = text[..at].rfind('\n').map_or(0, |end| end + 1);
    let end = text[at..].find('\n').map_or(text.len(), |end| at + end);
    start..start + text[start..end].trim_end_matches('\r').len()
}

#[cfg(test)]
mod tests {
    use crate::yaml::{Dialect, Limits, parse};

    /// Returns the part of the text that the first error is about, and its message.
    fn error(text: &str) -> (&str, String) {
        let (_, faults) = parse(text.as_bytes(), Dialect::Strict, &Limits::DEFAULT);
        let fault = faults.first().unwrap_or_else(|| panic!("no error in {text:?}"));
        (&text[fault.range.clone()], fault.message.clone())
    }

    #[test]
    fn a_no_break_space_is_named_where_it_is() {
        let wanted = ("\u{a0}", "a no-break space instead of a space".to_owned());
        for text in [
            "kind:\u{a0}Fleet\nspec: {}\n",
            "kind: Fleet\nspec:\u{a0}{}\n",
            "kind: Fleet\nspec:\u{a0}{}",
            "metadata:\n  labels: {}\n  name:\u{a0}fleet\n\nspec: {}\n",
        ] {
            assert_eq!(error(text), wanted, "{text:?}");
        }
        assert_eq!(
            error("a: 1\nb:\u{3000}2\n"),
            ("\u{3000}", "the character U+3000 instead of a space".into())
        );
        assert_eq!(error("a: 1\nb：2\n"), ("：", "a full-width colon instead of a colon".into()));
    }

    #[test]
    fn a_no_break_space_within_a_text_causes_no_error() {
        assert!(error("a: 10\u{a0}km\nb\n").1.starts_with("invalid YAML"));
        let (documents, faults) = parse("a: 10\u{a0}km\n".as_bytes(), Dialect::Strict, &Limits::DEFAULT);
        assert_eq!((documents.len(), faults.len()), (1, 0));
    }

    #[test]
    fn the_fence_of_a_code_block_is_named() {
        let wanted = "this line is Markdown, not YAML";
        assert_eq!(error("```yaml\na: 1\n```\n"), ("```yaml", wanted.into()));
        assert_eq!(error("\n~~~\na: 1\n~~~\n"), ("~~~", wanted.into()));
        assert_eq!(error("a: 1\n```\n"), ("```", wanted.into()));
    }
}
