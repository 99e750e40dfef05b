//! Writes the text of a pull request: the description of the proposal, the constraints that keep components from better
//! clusters, and the changed objects.

use std::collections::BTreeMap;

use qonnect_schema::documents::fleet::Branches;
use qonnect_schema::documents::placement::Binding;
use qonnect_schema::{ComponentRef, money};
use similar::TextDiff;

use super::changes_id::is_rendered;
use super::description::description;
use super::hidden::without_secrets;
use crate::decision::{Deployed, Draft};
use crate::placement::Report;
use crate::text::{name_first, table_cell};

/// GitHub accepts 65,536 characters. The rest is room for what GitHub adds to links and mentions.
const CHARS_MAX: usize = 60_000;

/// Larger objects are only named. The commit shows them.
const OBJECT_BYTES_MAX: usize = 64 << 10;

/// The number of objects that are named because there is no room for their differences.
const LEFT_OUT_MAX: usize = 20;

/// The constraints that keep components from better clusters.
pub type Bindings = BTreeMap<ComponentRef, Vec<Binding>>;

/// Returns the text in Markdown, cut to the length that the forge accepts.
pub fn pull_request_body(
    draft: &Draft,
    deployed: &Deployed,
    report: &Report,
    bindings: &Bindings,
    branches: &Branches,
) -> String {
    let mut text = description(draft, report, branches);
    if !draft.hides_figures {
        text.push_str(&constraints(bindings, report.currency.as_deref()));
    }
    if text.chars().count() > CHARS_MAX {
        text = text.chars().take(CHARS_MAX).collect();
        text.push_str("\n\nThe rest is left out here. The message of the commit has all of it.\n");
        return text;
    }
    let left = CHARS_MAX - text.chars().count();
    text.push_str(&differences(draft, deployed, left));
    text
}

/// Returns a table of the constraints and what each costs.
fn constraints(bindings: &Bindings, currency: Option<&str>) -> String {
    let unit = money::Unit::of(bindings.values().flatten().map(|binding| binding.cost_per_hour), currency);
    let rows = bindings.iter().flat_map(|(component, binding)| {
        binding.iter().map(move |Binding { filter, cluster, cost_per_hour, .. }| {
            let filter = format!("{filter:?}").to_lowercase();
            format!(
                "| {} | {filter} | {} | {} |\n",
                table_cell(&component.to_string()),
                table_cell(cluster),
                unit.show(*cost_per_hour)
            )
        })
    });
    let rows: String = rows.collect();
    match rows.is_empty() {
        true => rows,
        false => format!(
            "\n| component | constraint | excludes cluster | estimated saving there |\n|---|---|---|---|\n{rows}"
        ),
    }
}

/// Returns the differences of as many objects as there is room for, and the names of the others.
fn differences(draft: &Draft, deployed: &Deployed, room: usize) -> String {
    let (mut shown, mut left_out) = (String::new(), Vec::new());
    // Leaves room for the markup around the differences and for the names of the other objects.
    let mut room = room.saturating_sub(500 + LEFT_OUT_MAX * 300);
    for (path, after) in draft.files.iter().filter(|(path, _)| is_rendered(path)) {
        let before = deployed.file(path).unwrap_or_default();
        let difference = difference(path, before, after.as_deref().unwrap_or_default());
        match difference.map(|text| (text.chars().count(), text)).filter(|(length, _)| *length <= room) {
            Some((length, text)) => {
                room -= length;
                shown.push_str(&text);
            }
            None => left_out.push(format!("`{path}`")),
        }
    }
    let mut text = String::new();
    if !shown.is_empty() {
        let fence = fence(&shown);
        text = format!(
            "\n<details><summary>Changed objects</summary>\n\n{fence}diff\n{shown}{fence}\n\n</details>\n"
        );
    }
    if !left_out.is_empty() {
        let names = name_first(&left_out, LEFT_OUT_MAX);
        text.push_str(&format!("\nToo long to be shown here (see the commit): {names}.\n"));
    }
    text
}

/// Returns the unified diff of a file, or `None` if the file is too large.
fn difference(path: &str, before: &[u8], after: &[u8]) -> Option<String> {
    if before.len().max(after.len()) > OBJECT_BYTES_MAX {
        return None;
    }
    let (before_text, after_text) = (String::from_utf8_lossy(before), String::from_utf8_lossy(after));
    let old = without_secrets(before_text.clone(), &after_text, "before");
    let new = without_secrets(after_text, &before_text, "after");
    let name = |bytes: &[u8]| if bytes.is_empty() { "/dev/null" } else { path }.to_owned();
    let lines = TextDiff::from_lines(&*old, &*new);
    let mut text = lines.unified_diff().header(&name(before), &name(after)).to_string();
    if !text.ends_with('\n') {
        text.push('\n');
    }
    Some(text)
}

/// Returns a fence for a code block: more backticks than any run of them in the text.
fn fence(text: &str) -> String {
    let longest = text.split(|character| character != '`').map(str::len).max().unwrap_or_default();
    "`".repeat(longest.max(2) + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_shows_only_changed_lines_and_cannot_end_its_code_block() {
        let text = difference("clusters/a/x.yaml", b"a: 1\nb: 2\n", b"a: 1\nb: ```\n").unwrap();
        assert!(text.contains("-b: 2\n+b: ```\n"), "{text}");
        assert_eq!(fence(&text), "````");
        assert_eq!(fence("no ticks"), "```");
        assert!(difference("x", b"", &vec![b'x'; OBJECT_BYTES_MAX + 1]).is_none());
        assert!(difference("x", b"gone\n", b"").unwrap().contains("+++ /dev/null"));
    }

    #[test]
    fn a_difference_names_the_changed_keys_of_a_secret_but_no_values() {
        let secret = |user: &str, password: &str| {
            format!("apiVersion: v1\nkind: Secret\ndata:\n  password: {password}\n  user: {user}\n")
        };
        let (old, new) = (secret("Ym9i", "aHVudGVyMg=="), secret("Ym9i", "c3dvcmRmaXNo"));
        let text = difference("x", old.as_bytes(), new.as_bytes()).unwrap();
        assert!(
            text.contains("-  password: \"*** (before)\"\n+  password: \"*** (after)\"\n   user: \"***\"\n"),
            "{text}"
        );
        for text in
            [difference("x", b"", new.as_bytes()).unwrap(), difference("x", old.as_bytes(), b"").unwrap()]
        {
            assert!(
                !["Ym9i", "aHVudGVyMg==", "c3dvcmRmaXNo"].iter().any(|value| text.contains(value)),
                "{text}"
            );
        }
    }
}
