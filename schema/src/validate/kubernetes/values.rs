//! Checks single values: texts, labels and quantities.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::fields::Walk;
use super::{names, quantities};
use crate::kubernetes::Form;
use crate::units::is_quantity;
use crate::validate::shape::is_dns_label;
use crate::validate::words::{did_you_mean, list, quoted};

impl Walk<'_, '_> {
    pub(super) fn text(&mut self, text: &str, form: Form<'static>) {
        match form {
            // The number of a port or of pods. A text is the name of a port, or a share in percent.
            Form::IntOrText if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) => {
                let message = format!("expected a number, found the text {}", quoted(text));
                self.error("wrong-type", message).help("remove the quotes");
            }
            Form::Text | Form::Time | Form::IntOrText => {}
            // The value of the variable is not known yet.
            Form::Words(_) | Form::Base64 | Form::Quantity | Form::DnsLabel | Form::PortName
                if text.contains("${") => {}
            // An empty name counts as missing.
            Form::DnsLabel | Form::PortName if text.is_empty() => {}
            Form::DnsLabel if !is_dns_label(text) => {
                let help =
                    "use at most 63 of `a` to `z`, digits and `-`, with a letter or digit at both ends";
                self.error("invalid-value", format!("{} is not a valid name", quoted(text))).help(help);
            }
            Form::PortName if !names::is_port(text) => {
                let help = "use at most 15 of `a` to `z`, digits and single `-`, with at least one letter";
                self.error("invalid-value", format!("{} is not a valid name for a port", quoted(text)))
                    .help(help);
            }
            Form::DnsLabel | Form::PortName => {}
            Form::Words(words) => {
                // An empty word stands for the default.
                if !text.is_empty() && !words.split('|').any(|word| word == text) {
                    let words: Vec<&str> = words.split('|').filter(|word| *word != "\"\"").collect();
                    self.unknown_word(text, &words);
                }
            }
            Form::Base64 => {
                let bytes: Vec<u8> = text.bytes().filter(|byte| !matches!(byte, b'\r' | b'\n')).collect();
                if STANDARD.decode(bytes).is_err() {
                    let help = match self.secret {
                        true => "write plain text below `stringData` instead of `data`",
                        false => "encode it, such as with `base64 -w0`",
                    };
                    self.error("invalid-value", "the value is not valid base64").help(help);
                }
            }
            Form::Quantity => {
                if !is_quantity(text) {
                    // Many write `5GB`.
                    let help = match text.strip_suffix('B').filter(|text| is_quantity(text)) {
                        Some(plain) => format!("write `{plain}`"),
                        None => "write a number with a unit, such as `500m`, `2` or `512Mi`".into(),
                    };
                    self.error("invalid-value", format!("{} is not a quantity", quoted(text))).help(help);
                }
            }
            form => self.wrong_type(&text.into(), form),
        }
    }

    pub(super) fn unknown_word(&mut self, text: &str, words: &[&str]) {
        let help = did_you_mean(text, words.iter().copied())
            .unwrap_or_else(|| format!("use one of {}", list(words)));
        self.error("unknown-value", format!("{} is not known here", quoted(text))).help(help);
    }

    pub(super) fn wrong_type(&mut self, value: &Value, form: Form<'static>) {
        let (wanted, quotes) = match form {
            Form::Text | Form::DnsLabel | Form::PortName | Form::Time | Form::Base64 | Form::Words(_) => {
                ("a text", true)
            }
            Form::Bool => ("true or false", false),
            Form::Int32 | Form::Int64 => ("a whole number", false),
            Form::Number => ("a number", false),
            Form::IntOrText => ("a whole number or a text", true),
            Form::Quantity => ("a quantity, such as 500m or 512Mi", true),
            Form::Labels | Form::Annotations | Form::Map(_) | Form::Object(_) => ("a map", false),
            Form::List(..) => ("a list", false),
            Form::Any => return,
        };
        let found = match value {
            Value::Object(_) => "a map".into(),
            Value::Array(_) => "a list".into(),
            Value::String(_) if self.secret => "a text".into(),
            Value::String(text) => format!("the text {}", quoted(text)),
            Value::Number(_) if self.secret => "a number".into(),
            Value::Number(number) => format!("the number {number}"),
            Value::Bool(_) if self.secret => "true or false".into(),
            other => other.to_string(),
        };
        let help = match value {
            Value::Number(_) | Value::Bool(_) if quotes => Some("put the value in quotes"),
            Value::String(text) if !matches!(form, Form::List(..)) => {
                let scalar = text.parse::<f64>().is_ok() || matches!(text.as_str(), "true" | "false");
                scalar.then_some("remove the quotes")
            }
            Value::Object(_) if matches!(form, Form::List(..)) => {
                Some("begin each entry of the list with `- `")
            }
            Value::Array(_)
                if matches!(form, Form::Labels | Form::Annotations | Form::Map(_) | Form::Object(_)) =>
            {
                Some("remove the `- ` at the beginning")
            }
            Value::String(_) if matches!(form, Form::List(..)) => {
                Some("write each entry in a line of its own, after `- `")
            }
            _ => None,
        };
        self.error("wrong-type", format!("expected {wanted}, found {found}")).optional_help(help);
    }

    /// Checks a label, or an annotation, whose value may be any text.
    pub(super) fn label(&mut self, key: &str, value: &Value, is_label: bool) {
        let (what, fault) = match is_label {
            true => ("a label", names::key_fault(key)),
            // API servers ignore the case of its domain.
            false => ("an annotation", names::key_fault(&key.to_lowercase())),
        };
        if let Some(help) = fault {
            let message = format!("{} is not a valid name of {what}", quoted(key));
            self.error("invalid-value", message).at_key().help(help);
        }
        match value {
            Value::String(text) if is_label && !text.contains("${") && !names::is_label(text) => {
                let value = if self.secret { "this".into() } else { quoted(text) };
                let message = format!("{value} is not a valid value of a label");
                self.error("invalid-value", message).help(names::LABEL_HELP);
            }
            value => self.value(value, Form::Text),
        }
    }

    /// Reports a resource that containers cannot request.
    pub(super) fn resource(&mut self, name: &str) {
        const KNOWN: [&str; 4] = ["cpu", "memory", "ephemeral-storage", "storage"];
        let around = self.pointer.rsplit('/').nth(1);
        let known = KNOWN.contains(&name) || name.contains('/') || name.starts_with("hugepages-");
        if matches!(around, Some("requests" | "limits")) && !known {
            let help = did_you_mean(name, KNOWN).unwrap_or_else(|| {
                "use `cpu`, `memory` or `ephemeral-storage`, or the full name of a device, such as `nvidia.com/gpu`".into()
            });
            self.error("unknown-field", format!("there is no resource {}", quoted(name))).at_key().help(help);
        }
    }

    pub(super) fn quantity(&mut self, name: &str, value: &Value) {
        if let Some((message, help)) = quantities::too_small(name, value) {
            self.warning("too-small", message).help(help);
        }
    }
}
