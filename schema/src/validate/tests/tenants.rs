//! What belongs to a tenant is refused to others.

use super::*;

const MALL: &str = "tenants/mall.yaml";
const BANK: &str = "tenants/bank.yaml";

fn tenant(name: &str, spec: &str) -> String {
    format!("apiVersion: qonnect.io/v1alpha1\nkind: Tenant\nmetadata: {{name: {name}}}\nspec: {spec}\n")
}

/// The specs of both tenants, a change of the repository, and its findings.
type Case = (&'static str, &'static str, fn(Repository) -> Repository, &'static [&'static str]);

/// Returns the findings of the shop with these tenants, as `code pointer`.
fn findings(mall: &str, bank: &str, change: fn(Repository) -> Repository) -> Vec<String> {
    let repository =
        change(Repository::good()).write(MALL, &tenant("mall", mall)).write(BANK, &tenant("bank", bank));
    let found = repository.check().findings;
    found.iter().map(|found| format!("{} {}", found.code, found.pointer)).collect()
}

#[test]
fn an_application_uses_only_what_belongs_to_its_tenant_or_to_nobody() {
    let ingress = |r: Repository| {
        r.append(
            WEB,
            "---\napiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: web}\nspec:\n  \
             rules: [{host: shop.example.org}, {host: pay.example.org}]\n",
        )
    };
    let service = |r: Repository| {
        r.append(
            WEB,
            "---\napiVersion: v1\nkind: Service\nmetadata: {name: x}\nspec: {type: NodePort, externalIPs: [192.0.2.1], selector: {a: b}, \
             ports: [{port: 80, nodePort: 30500}]}\n",
        )
    };
    let slice = |r: Repository| {
        r.append(
            WEB,
            "---\napiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\nmetadata: {name: x}\naddressType: IPv4\nendpoints: \
             [{addresses: [192.0.2.1]}]\n",
        )
    };
    let same = |r: Repository| r;
    let cases: &[Case] = &[
        ("{applications: [shop]}", "{applications: [bank]}", same, &[]),
        // The namespace of an application belongs to its tenant.
        (
            "{applications: [shop]}",
            "{applications: [bank], namespaces: [\"vault-*\"]}",
            |r| r.replace(APPLICATION, "spec:", "spec:\n  namespace: vault-eu"),
            &["other-tenant /spec/namespace"],
        ),
        (
            "{applications: [shop]}",
            "{applications: [bank]}",
            |r| r.replace(APPLICATION, "spec:", "spec:\n  namespace: bank"),
            &["other-tenant /spec/namespace"],
        ),
        (
            "{applications: [shop], namespaces: [vault]}",
            "{applications: [bank]}",
            |r| r.replace(APPLICATION, "spec:", "spec:\n  namespace: vault"),
            &[],
        ),
        // Hosts, and addresses that belong to nobody.
        (
            "{applications: [shop]}",
            "{applications: [bank], hosts: [\"pay.example.org\"]}",
            ingress,
            &["other-tenant /spec/rules/1/host"],
        ),
        (
            "{applications: [shop], hosts: [\"shop.example.org\"]}",
            "{applications: [bank]}",
            ingress,
            &["other-host /spec/rules/1/host"],
        ),
        ("{applications: [shop], hosts: [\"*.example.org\"]}", "{applications: [bank]}", ingress, &[]),
        (
            "{applications: [shop]}",
            "{applications: [bank], nodePorts: {from: 30400, to: 30500}}",
            service,
            &["other-tenant /spec/ports/0/nodePort", "external-address /spec/externalIPs"],
        ),
        (
            "{applications: [shop], nodePorts: {from: 30400, to: 30499}}",
            "{applications: [bank]}",
            same,
            &["other-port /spec/components/1/expose/nodePort"],
        ),
        (
            "{applications: [shop], kinds: [ConfigMap, Service]}",
            "{applications: [bank]}",
            same,
            &["kind-not-allowed /kind"],
        ),
        // An EndpointSlice leads calls anywhere, so a tenant has to name the kind.
        ("{applications: [shop]}", "{applications: [bank]}", slice, &["endpoint-slice /kind"]),
        (
            "{applications: [shop], kinds: [ConfigMap, Deployment.apps, Service, EndpointSlice.discovery.k8s.io]}",
            "{applications: [bank]}",
            slice,
            &[],
        ),
        (
            "{applications: [shop], maxPriority: 5}",
            "{applications: [bank]}",
            |r| r.replace(APPLICATION, "spec:", "spec:\n  priority: 6"),
            &["priority-too-high /spec/priority"],
        ),
        (
            "{applications: [shop], quota: {pods: 0}}",
            "{applications: [bank]}",
            same,
            &["over-quota /metadata/name"],
        ),
        ("{applications: [shop], quota: {pods: 1, cpu: 1}}", "{applications: [bank]}", same, &[]),
        (
            "{applications: [shop]}",
            "{applications: [bank]}",
            |r| r.replace(APPLICATION, "spec:", "spec:\n  namespace: vault"),
            &["other-namespace /spec/namespace"],
        ),
        // Errors in the documents themselves.
        (
            "{applications: [shop], hosts: [pay.example.org]}",
            "{applications: [bank], hosts: [\"*.example.org\"]}",
            same,
            &["two-tenants /spec/hosts/0"],
        ),
        (
            "{applications: [shop], namespaces: [bank]}",
            "{applications: [bank]}",
            same,
            &["two-tenants /spec/namespaces/0"],
        ),
        ("{applications: [shop]}", "{applications: [\"sh*\"]}", same, &["two-tenants /spec/applications/0"]),
        (
            "{applications: [shop]}",
            "{applications: [bank], nodePorts: {from: 2, to: 1}}",
            same,
            &["out-of-range /spec/nodePorts/to"],
        ),
    ];
    for (mall, bank, change, expected) in cases {
        let mut found = findings(mall, bank, *change);
        let mut expected = expected.to_vec();
        found.sort_unstable();
        expected.sort_unstable();
        assert_eq!(found, expected, "{mall} beside {bank}");
    }
}

#[test]
fn the_clusters_and_the_pod_security_of_a_tenant_apply_to_its_applications() {
    let spec = "{applications: [shop], clusterSelector: {matchLabels: {site: berlin}}, serviceAccountName: deployer}";
    let repository = Repository::good().write(MALL, &tenant("mall", spec)).append(
        WEB,
        "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {pod-security.kubernetes.io/enforce: privileged, a: b}}\n",
    );
    let checked = repository.check();
    let shop = &checked.revision.applications["shop"];
    for component in &shop.application.spec.components {
        let required = &component.cluster_selector.match_expressions;
        assert!(required.iter().any(|one| one.key == "site" && one.values == ["berlin"]), "{required:?}");
    }
    let namespace = &shop.manifests[crate::layout::OWN_NAMESPACE][0].object["metadata"];
    assert_eq!(namespace["labels"]["pod-security.kubernetes.io/enforce"], "baseline");
    assert_eq!(namespace["annotations"]["qonnect.io/service-account"], "deployer");
    let chosen = Repository::good().replace(
        WEB,
        "{name: web}\ndata",
        "{name: web, annotations: {qonnect.io/service-account: root}}\ndata",
    );
    assert!(chosen.check().faulty.contains("shop"), "no application chooses its account itself");
}

#[test]
fn a_host_counts_with_all_that_it_can_serve() {
    for (rule, is_wide) in [
        ("{host: \"${cluster.name}.example.org\"}", true),
        ("{host: \"*.example.org\"}", true),
        ("{}", true),
        ("{host: \"${cluster.region}.example.org\"}", false),
    ] {
        let ingress = format!(
            "---\napiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {{name: web}}\nspec: {{rules: [{rule}]}}\n"
        );
        let bank = tenant("bank", "{applications: [bank], hosts: [north.example.org]}");
        let checked = Repository::good().append(WEB, &ingress).write(BANK, &bank).check();
        assert_eq!(checked.findings.iter().any(|found| found.code == "wide-host"), is_wide, "{rule}");
        assert_eq!(checked.conflicting.contains_key("shop"), is_wide, "{rule}");
    }
}

#[test]
fn a_quota_counts_jobs_autoscalers_and_all_clusters() {
    let job = "---\napiVersion: batch/v1\nkind: Job\nmetadata: {name: x}\nspec: {parallelism: 50, template: {spec: \
               {restartPolicy: Never, containers: [{name: a, image: b}]}}}\n";
    let scaler = "---\napiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: x}\nspec: \
                  {maxReplicas: 50, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}\n";
    let good = Repository::good().write(MALL, &tenant("mall", "{applications: [shop], quota: {pods: 1}}"));
    for (repository, pods) in [
        (good.clone().append(WEB, job), "51 pods"),
        (good.clone().append(WEB, scaler), "50 pods"),
        (good.replace(APPLICATION, "tiers: [cloud]", "replicas: {division: all}"), "2 pods"),
    ] {
        let checked = repository.check();
        let says = |found: &Diagnostic| found.code == "over-quota" && found.message.contains(pods);
        assert!(checked.findings.iter().any(says), "{pods}: {:?}", checked.findings);
        // The leads need the source, because it may run already.
        assert!(checked.faulty.contains("shop") && checked.conflicting.contains_key("shop"), "{pods}");
    }
}
