//! Checks `${…}` in manifests: the variables of QONNECT, and those that stay for others.

use std::collections::BTreeSet;

use serde_json::Value;

use super::findings::Findings;
use super::objects::{ObjectPlace, walk};
use super::words::{did_you_mean, list, nearest, quoted};
use crate::documents::application::Component;
use crate::layout;
use crate::manifest::ObjectId;
use crate::pointer::escape;
use crate::substitution::{self, Piece, Variable};

const UNKNOWN_VARIABLE: &str = "unknown-variable";

/// The message and the help for all findings about variables in a Secret.
const IN_SECRET: (&str, &str) = (
    "this value of a Secret has a `${…}` that QONNECT cannot replace",
    "for a literal `${` write `$${`; a variable of a component needs `expose` there and `dependsOn` here",
);

/// Reports variables that cannot be replaced, and warns of names that look like variables and are none.
pub(super) fn check(
    object: &Value,
    component: &Component,
    all: &[Component],
    place: ObjectPlace<'_>,
    findings: &mut Findings,
) {
    let name = place.origin.application.unwrap_or_default();
    let document = layout::application(name);
    // If a component could not be read, it is unknown which Service it exposes.
    let certain = !findings.is_repaired(&document, |_| true);
    let interpreted = ObjectId::of(object).is_some_and(|id| is_interpreted(&id));
    // Any name in `${…}` may be part of a password.
    let secret = object["kind"].as_str().is_some_and(|kind| kind.eq_ignore_ascii_case("Secret"));
    let told = |message: String, help: String| match secret {
        true => (IN_SECRET.0.to_owned(), IN_SECRET.1.to_owned()),
        false => (message, help),
    };
    let mut steps = Vec::new();
    walk(object, &mut steps, &mut |steps, text| {
        if !text.contains("${") {
            return;
        }
        // Keys below that of a value may be part of a password, too.
        let shown = steps.iter().take(if secret { 2 } else { steps.len() });
        let pointer =
            || place.at(&shown.clone().map(|step| format!("/{}", escape(step))).collect::<String>());
        for piece in substitution::pieces(text) {
            let Some((code, message, help)) = variable(piece, component, all) else { continue };
            if certain || code == UNKNOWN_VARIABLE {
                let (message, help) = told(message, help);
                findings.error(place.origin, code, pointer(), message).help(help);
            }
        }
        let literal = interpreted && !is_free_text(steps);
        if let Some((name, help)) = substitution::foreign_names(text).find_map(|name| mistake(name, literal))
        {
            let written = quoted(&format!("${{{name}}}"));
            let message = format!("{written} stays as it is written: it is no variable of QONNECT");
            let (message, help) = told(message, help);
            findings.warning(place.origin, UNKNOWN_VARIABLE, pointer(), message).help(help);
        }
    });
}

/// Returns whether Kubernetes itself reads all fields of a kind, apart from [`is_free_text`].
fn is_interpreted(id: &ObjectId) -> bool {
    matches!(&*id.group, "" | "apps" | "batch" | "autoscaling" | "policy" | "networking.k8s.io")
}

/// Returns whether a shell or the program in a container reads the text at these steps, which may then have variables of
/// its own.
fn is_free_text(steps: &[String]) -> bool {
    let free = ["data", "stringData", "annotations", "command", "args", "env"];
    steps.iter().any(|step| free.contains(&&**step))
}

/// Returns a name that was probably meant as a variable of QONNECT or of another tool, with a hint. `literal`: Kubernetes
/// would take the braces literally.
fn mistake(name: &str, literal: bool) -> Option<(&str, String)> {
    let plain = name.trim().to_lowercase();
    if let Some((first, rest)) = plain.split_once('.')
        && let Some(meant) = nearest(first, ["cluster", "component"])
    {
        return Some((name, format!("did you mean `${{{meant}.{rest}}}`?")));
    }
    literal.then(|| (name, "write the value itself: Kubernetes does not replace it either".into()))
}

/// Returns the code, message and help for a variable that cannot be replaced.
fn variable(
    piece: Piece<'_>,
    component: &Component,
    all: &[Component],
) -> Option<(&'static str, String, String)> {
    let (Variable::ComponentHost(name) | Variable::ComponentPort(name)) = (match piece {
        Piece::Text(_) => return None,
        Piece::Variable(variable) => variable,
        Piece::Unknown(name) => return Some(unknown_variable(name, all)),
    }) else {
        return None;
    };
    let Some(callee) = all.iter().find(|other| other.name == name) else {
        let message = format!("this application has no component {}", quoted(name));
        let names: BTreeSet<&str> = all.iter().map(|other| other.name.as_str()).collect();
        let help = did_you_mean(name, names.iter().copied());
        let known: Vec<&str> = names.into_iter().collect();
        let help = help.unwrap_or_else(|| format!("its components are {}", list(&known)));
        return Some(("unknown-component", message, help));
    };
    if component.name == layout::SHARED {
        let message = format!("a shared object cannot name `{name}`, because it calls no component itself");
        let help = format!("give the object to the component that calls `{name}`");
        return Some(("undeclared-dependency", message, help));
    }
    if callee.expose.is_none() {
        let message = format!("`{name}` exposes no Service, so other clusters cannot reach it");
        let help = format!("add to the component `{name}`: `expose: [SERVICE]`");
        return Some(("not-exposed", message, help));
    }
    let declared = component.depends_on.iter().any(|dependency| dependency.component == name);
    if !declared && component.name != name {
        let message = format!("`{}` uses `{name}`, but does not depend on it", component.name);
        let help = format!("add `{{component: {name}}}` to its `dependsOn`");
        return Some(("undeclared-dependency", message, help));
    }
    None
}

fn unknown_variable(name: &str, all: &[Component]) -> (&'static str, String, String) {
    let of_components = all
        .iter()
        .flat_map(|component| ["host", "port"].map(|field| format!("component.{}.{field}", component.name)));
    let known: Vec<String> = substitution::NAMES.map(String::from).into_iter().chain(of_components).collect();
    let help = did_you_mean(name, known.iter().map(String::as_str)).unwrap_or_else(|| {
        format!("known are {}; for a literal `${{` write `$${{`", list(&substitution::NAMES))
    });
    (UNKNOWN_VARIABLE, format!("unknown variable {}", quoted(name)), help)
}
