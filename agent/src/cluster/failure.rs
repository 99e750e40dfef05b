//! Translates errors of the API server into failures of single objects.

use kube::Error;
use kube::core::Status;
use qonnect_agent_core::conflict::{self, Conflict};
use qonnect_agent_core::immutable;
use qonnect_agent_core::state::IN_USE;
pub(super) use qonnect_agent_core::state::NOT_SERVED;

/// Why an object could not be applied or deleted.
pub(crate) use qonnect_agent_core::state::ObjectFailure;

/// The reason if the manifest changes a field that cannot change.
pub(super) const IMMUTABLE: &str = "Immutable";

/// The reason if the API server has refused the request for lack of rights.
pub(super) const FORBIDDEN: &str = "Forbidden";

/// The reason if the object, its namespace or its kind does not exist.
pub(super) const NOT_FOUND: &str = "NotFound";

/// Returns a failure that passes by itself.
pub(super) fn transient(reason: &str, message: impl Into<String>) -> ObjectFailure {
    ObjectFailure { reason: reason.into(), message: message.into(), transient: true }
}

/// Returns a failure that lasts until someone changes the manifest or the cluster.
pub(super) fn lasting(reason: &str, message: impl Into<String>) -> ObjectFailure {
    ObjectFailure { reason: reason.into(), message: message.into(), transient: false }
}

pub(super) fn failure(error: Error) -> ObjectFailure {
    let status = match &error {
        Error::Api(status) => status,
        // The request was never sent, and a retry would build the same one.
        Error::BuildRequest(_) => return lasting("Invalid", message(&error)),
        _ => return transient("Unreachable", message(&error)),
    };
    let text = status.message.as_str();
    match status.code {
        409 => match conflicts(status) {
            found if found.is_empty() => transient("Conflict", text),
            found => lasting("Conflict", conflict::explain(&found)),
        },
        // The API server refuses new objects in a namespace that is being deleted.
        403 if text.contains("being terminated") => transient("NamespaceTerminating", text),
        400 | 403 | 422 if is_in_use(text) => lasting(IN_USE, text),
        403 => {
            lasting(FORBIDDEN, format!("{text}; grant it to that account by RBAC, or change what refuses it"))
        }
        404 => lasting(NOT_FOUND, text),
        422 if immutable::explains(text) => lasting(IMMUTABLE, immutable::explain(text)),
        500 if text.contains("request is too large") => lasting(
            "TooLarge",
            format!(
                "{text}; etcd stores at most 1.5 MiB for each object: split the object, or keep its contents elsewhere"
            ),
        ),
        // The API server reports an internal error, but the manifest does not match the schema of its kind.
        500 if NO_MATCH.iter().any(|words| text.contains(words)) => lasting("Invalid", text),
        408 | 429 | 500.. => transient("Unavailable", text),
        _ if status.reason.is_empty() => lasting("Refused", text),
        _ => lasting(&status.reason, text),
    }
}

/// The second one is about values, such as a quantity that cannot be read.
const NO_MATCH: [&str; 2] = ["failed to create typed patch object", "unable to convert unstructured object"];

/// Returns whether another object holds what this one needs. That may be the object that this one replaces.
fn is_in_use(message: &str) -> bool {
    const WORDS: [&str; 5] = [
        "provided port is already allocated",
        "provided IP is already allocated",
        "is already defined in ingress",
        "is already in use",
        "exceeded quota",
    ];
    WORDS.iter().any(|words| message.contains(words))
}

/// Returns the fields of other managers that a server-side apply would have changed.
pub(super) fn conflicts(status: &Status) -> Vec<Conflict> {
    let causes = status.details.iter().flat_map(|details| &details.causes);
    conflict::conflicts(
        causes.map(|cause| (cause.reason.as_str(), cause.message.as_str(), cause.field.as_str())),
    )
}

/// Describes an error and its causes, the outermost first.
pub(super) fn message(error: &(dyn std::error::Error + 'static)) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(error) = source {
        let next = error.to_string();
        if !text.ends_with(&next) {
            text = format!("{text}: {next}");
        }
        source = error.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(code: u16, reason: &str, message: &str) -> Error {
        Error::Api(Box::new(Status::failure(message, reason).with_code(code)))
    }

    #[test]
    fn transient_errors_are_told_from_lasting_ones() {
        for (code, reason, message, word, transient) in [
            (429, "TooManyRequests", "slow down", "Unavailable", true),
            (500, "InternalError", "etcdserver: request timed out", "Unavailable", true),
            (500, "", "failed to create typed patch object: .data.key: expected string", "Invalid", false),
            (500, "", "unable to convert unstructured object: illegal base64", "Invalid", false),
            (503, "ServiceUnavailable", "apiserver is shutting down", "Unavailable", true),
            (504, "Timeout", "Timeout: request did not complete", "Unavailable", true),
            (408, "", "", "Unavailable", true),
            (409, "Conflict", "the object has been modified", "Conflict", true),
            (403, "Forbidden", "namespace a is being terminated", "NamespaceTerminating", true),
            (403, "Forbidden", "exceeded quota: pods", IN_USE, false),
            (
                422,
                "Invalid",
                "spec.ports[0].nodePort: Invalid value: 30080: provided port is already allocated",
                IN_USE,
                false,
            ),
            (
                400,
                "BadRequest",
                r#"host "a" and path "/" is already defined in ingress shop/web"#,
                IN_USE,
                false,
            ),
            (403, "Forbidden", "pods is forbidden", "Forbidden", false),
            (500, "InternalError", "etcdserver: request is too large", "TooLarge", false),
            (404, "NotFound", "namespaces \"a\" not found", "NotFound", false),
            (422, "Invalid", "spec.selector: field is immutable", IMMUTABLE, false),
            (422, "Invalid", "spec.replicas: must be positive", "Invalid", false),
            (400, "", "bad", "Refused", false),
        ] {
            let found = failure(refusal(code, reason, message));
            assert_eq!((found.reason.as_str(), found.transient), (word, transient), "{code} {message}");
        }
    }
}
