//! Holds applications that go beyond their quota, their hosts or their kinds. What runs already goes on, with a warning.

use std::collections::BTreeSet;
use std::sync::Arc;

use qonnect_schema::diagnostic::{Diagnostic, Severity};
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::revision::quota::{self, Demand};
use qonnect_schema::revision::{ApplicationSource, Revision, hosts};
use qonnect_schema::{layout, scope};
use serde_json::Value;

use super::Candidate;
use super::claims::Claims;

impl Claims<'_> {
    /// Holds applications that add more than their quota has room for. Held and `waiting` ones count with the version that runs.
    pub(super) fn hold_over_quota(&self, candidate: &mut Candidate, waiting: &BTreeSet<String>) {
        candidate
            .findings
            .retain(|found| found.code != quota::OVER_QUOTA || found.severity == Severity::Error);
        let revision = &candidate.revision;
        let count = |source: &ApplicationSource| {
            quota::requested(&source.application, &source.manifests, &revision.clusters)
        };
        let mut findings = Vec::new();
        for tenant in revision.tenants.values().filter(|tenant| tenant.spec.quota.is_some()) {
            let all = revision.applications.keys().chain(&candidate.faulty).chain(waiting);
            let names: BTreeSet<&str> =
                all.map(String::as_str).filter(|name| tenant.has_application(name)).collect();
            let mut demands = Vec::new();
            for name in names {
                let old = self.before.and_then(|before| revision.carry_over(name, &before.revision));
                let old = old.as_deref().map(count);
                let new = revision.applications.get(name).filter(|_| !waiting.contains(name));
                if let Some(wants) = new.map(|source| count(source)).or(old) {
                    let runs = old.or(self.has_its_claims(name).then_some(wants));
                    demands.push(Demand { application: name, runs, wants });
                }
            }
            let admission = quota::admit(tenant, demands);
            findings.extend(
                admission
                    .refused
                    .into_iter()
                    .map(|(name, message)| over_quota(layout::application(&name), message, Some(name))),
            );
            let file = format!("{}/{}.yaml", layout::TENANTS, tenant.name());
            findings.extend(admission.excess.map(|message| over_quota(file, message, None)));
        }
        report(candidate, findings);
    }

    /// Holds the applications of these findings about wide hosts, unbounded pods and cluster-scoped kinds, unless they add no host or no such object.
    pub(super) fn hold_unless_running(&self, candidate: &mut Candidate, mut findings: Vec<Diagnostic>) {
        if findings.is_empty() {
            return;
        }
        let held: Vec<_> = candidate.faulty.iter().filter_map(|name| self.source(name)).collect();
        let all = candidate.revision.applications.values().chain(&held);
        let defined = scope::cluster_scoped(&[], all.flat_map(|source| objects(source)));
        let listed = &candidate.revision.fleet.cluster_scoped;
        for finding in &mut findings {
            let name = finding.application.as_deref().unwrap_or_default();
            let Some(new) = candidate.revision.applications.get(name) else { continue };
            let uncounted = |source: &ApplicationSource| unbounded(name, source, &candidate.revision);
            let adds_nothing = |old: Arc<ApplicationSource>| match finding.code.as_str() {
                hosts::WIDE_HOST => hosts::of(new).is_subset(&hosts::of(&old)),
                quota::UNBOUNDED => uncounted(new).is_subset(&uncounted(&old)),
                _ => foreign(new, &defined, listed).is_subset(&foreign(&old, &defined, listed)),
            };
            if self.has_its_claims(name) || self.source(name).is_some_and(adds_nothing) {
                finding.severity = Severity::Warning;
            }
        }
        report(candidate, findings);
    }
}

fn objects(source: &ApplicationSource) -> impl Iterator<Item = &Value> {
    source.manifests.values().flatten().map(|manifest| &manifest.object)
}

/// Returns the objects of an application whose pods the quota of its tenant cannot count.
fn unbounded(name: &str, source: &ApplicationSource, revision: &Revision) -> BTreeSet<ObjectId> {
    let Some(tenant) = revision.tenant(name) else { return BTreeSet::new() };
    quota::unbounded(tenant, &source.application, &source.manifests, &revision.clusters).into_keys().collect()
}

/// Returns the objects of `defined` cluster-scoped kinds that neither `fleet.yaml` lists nor the application defines.
fn foreign(source: &ApplicationSource, defined: &[String], listed: &[String]) -> BTreeSet<ObjectId> {
    let allowed = scope::cluster_scoped(listed, objects(source));
    let ids = objects(source).filter_map(|object| scope::placed(object, source.namespace(), &allowed));
    ids.filter(|id| !id.namespace.is_empty() && defined.contains(&format!("{}.{}", id.kind, id.group)))
        .collect()
}

/// Returns an error in an application, or a warning about the tenant as a whole.
fn over_quota(file: String, message: String, application: Option<String>) -> Diagnostic {
    Diagnostic {
        severity: if application.is_some() { Severity::Error } else { Severity::Warning },
        code: quota::OVER_QUOTA.into(),
        file,
        place: None,
        pointer: String::new(),
        message,
        help: Some(quota::HELP.into()),
        application,
    }
}

/// Adds findings to a candidate, and holds the applications with errors.
fn report(candidate: &mut Candidate, findings: Vec<Diagnostic>) {
    let errors = findings.iter().filter(|finding| finding.severity == Severity::Error);
    for name in errors.filter_map(|finding| finding.application.as_ref()) {
        candidate.revision.applications.remove(name);
        candidate.faulty.insert(name.clone());
    }
    candidate.findings.extend(findings);
}
