//! Certificates by token: a person logs in, a cluster joins, renews its certificate and is shut out.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace, Secret};
use kube::api::{Api, Patch, PatchParams};
use qonnect_tests::control_plane::{Assets, ControlPlane};
use qonnect_tests::git::{Checkout, GitHost};
use qonnect_tests::http_proxy::HttpProxy;
use qonnect_tests::installed::{Audit, install};
use qonnect_tests::ports::free_port;
use qonnect_tests::process::{Process, run, run_command};
use qonnect_tests::wait::wait_for;
use qonnect_tests::{folder, programs};
use serde_json::{Value, json};

mod join;

const PATIENCE: Duration = Duration::from_secs(60);
/// Agents and the lead renew their certificates at half of this time.
const VALIDITY: &str = "20s";

struct Fleet {
    folder: PathBuf,
    checkout: Checkout,
    url: String,
    lead: Process,
    _host: GitHost,
}

impl Fleet {
    async fn start() -> Self {
        Self::start_with(|_, _| {}).await
    }

    /// Starts a lead after a change of its configuration. The folder holds the files of `qonnect certs`.
    async fn start_with(change: impl FnOnce(&Path, &mut Value)) -> Self {
        let folder = folder::fresh("enrolment");
        let repositories = folder.join("repositories");
        std::fs::create_dir(&repositories).unwrap();
        let host = GitHost::start(&repositories);
        let checkout = Checkout::new(host.url());
        checkout.write(
            "fleet.yaml",
            "apiVersion: qonnect.io/v1alpha1\nkind: Fleet\nmetadata: {name: f}\nspec: {}\n",
        );
        checkout.write("clusters/README.md", "Our clusters.\n");
        checkout.push("a fleet");
        checkout.git(&["branch", "--set-upstream-to=origin/main"]);
        let mut certs = Command::new(programs::qonnect());
        certs.args(["certs", "--lead", "lead-1=localhost", "--out"]).arg(folder.join("authority"));
        run_command(certs);
        let port = free_port();
        let mut config = json!({
            "data": folder.join("lead"), "listen": format!("127.0.0.1:{port}"),
            "repository": {"url": host.url(), "poll": "1s"},
            "authority": {
                "certificate": folder.join("authority/ca.pem"), "key": folder.join("authority/ca.key"),
                "clusters": VALIDITY, "agentImage": "agent:1",
            },
        });
        change(&folder.join("authority"), &mut config);
        std::fs::write(folder.join("lead.yaml"), config.to_string()).unwrap();
        let mut command = Command::new(programs::qonnect());
        command.args(["lead", "--config"]).arg(folder.join("lead.yaml")).env("NO_COLOR", "1");
        let lead = Process::start("lead", command, &folder.join("lead.log")).unwrap();
        Self { folder, checkout, url: format!("https://localhost:{port}"), lead, _host: host }
    }

    /// Lets Ann log in as an administrator, as soon as the lead works.
    async fn log_in(&self) {
        self.succeeds("ann", &command(&self.invite().await, "login"));
    }

    /// Returns what a lead prints for a new administrator, as soon as it works.
    async fn invite(&self) -> String {
        let config = self.folder.join("lead.yaml");
        wait_for("a lead that invites", PATIENCE, async || {
            let output = self.run("nobody", &["invite", "admin", "--config", config.to_str().unwrap()]);
            match output.status.success() {
                true => Ok(String::from_utf8(output.stdout).unwrap()),
                false => Err(format!("{output:?}\n{}", self.lead.tail())),
            }
        })
        .await
    }

    /// Runs a command as a person with this home.
    fn run(&self, home: &str, arguments: &[&str]) -> Output {
        self.run_behind(None, home, arguments)
    }

    /// Does the same behind a proxy.
    fn run_behind(&self, proxy: Option<&str>, home: &str, arguments: &[&str]) -> Output {
        let mut command = Command::new(programs::qonnect());
        command.args(arguments).current_dir(self.checkout.folder()).env("HOME", self.folder.join(home));
        for role in ["AUTHOR", "COMMITTER"] {
            command
                .env(format!("GIT_{role}_NAME"), "Ann")
                .env(format!("GIT_{role}_EMAIL"), "ann@example.org");
        }
        for variable in
            ["KUBECONFIG", "XDG_CONFIG_HOME", "QONNECT_LEAD", "QONNECT_AUTHORITY", "QONNECT_CERTIFICATE"]
        {
            command.env_remove(variable);
        }
        for name in ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy", "NO_PROXY", "no_proxy"] {
            command.env_remove(name);
        }
        command
            .env("PATH", format!("{}:{}", Assets::find().folder().display(), std::env::var("PATH").unwrap()));
        command.envs(proxy.map(|url| ("HTTPS_PROXY", url)));
        command.output().unwrap()
    }

    fn succeeds(&self, home: &str, arguments: &[&str]) -> String {
        let output = self.run(home, arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}\n{}", self.lead.tail());
        String::from_utf8(output.stdout).unwrap()
    }

    fn fails(&self, home: &str, arguments: &[&str], why: &str) {
        let output = self.run(home, arguments);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.contains(why), "{arguments:?}: {output:?}");
    }
}

/// Returns the arguments of the command that a text shows, such as `qonnect login …`.
fn command<'a>(text: &'a str, name: &str) -> Vec<&'a str> {
    let start = text.find(&format!("qonnect {name} ")).unwrap_or_else(|| panic!("{text}"));
    let end = text[start..].find("\n\n").map_or(text.len(), |end| start + end);
    text[start..end].split_whitespace().skip(1).filter(|word| *word != "\\").collect()
}

/// Applies the namespace and the Secret that `qonnect join` would apply. No pods run here.
async fn prepare(plane: &ControlPlane, objects: &str) -> Api<Secret> {
    let client = plane.client().await;
    let documents: Vec<Value> =
        objects.split("\n---\n").map(|text| qonnect_schema::yaml::from_str(text).unwrap()).collect();
    let find = |kind: &str| documents.iter().find(|object| object["kind"] == kind).unwrap();
    let params = PatchParams::apply("kubectl").force();
    let namespaces: Api<Namespace> = Api::all(client.clone());
    namespaces.patch("qonnect-system", &params, &Patch::Apply(find("Namespace"))).await.unwrap();
    let secrets: Api<Secret> = Api::namespaced(client, "qonnect-system");
    secrets.patch("qonnect-identity", &params, &Patch::Apply(find("Secret"))).await.unwrap();

    secrets
}

fn agent(fleet: &Fleet, kubeconfig: &Path, objects: &str) -> Process {
    let config = objects.split("\n---\n").find(|text| text.contains("kind: ConfigMap")).unwrap();
    let config: Value = qonnect_schema::yaml::from_str(config).unwrap();
    let config = config["data"]["agent.yaml"].as_str().unwrap().replace("[::]:7481", "127.0.0.1:0");
    let file = fleet.folder.join("agent.yaml");
    std::fs::write(&file, config).unwrap();
    let mut command = Command::new(programs::agent());
    command.arg("--config").arg(&file).arg("--data").arg(fleet.folder.join("agent")).env("NO_COLOR", "1");
    command.arg("--kubeconfig").arg(kubeconfig);
    Process::start("agent", command, &fleet.folder.join("agent.log")).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_gives_one_certificate_which_is_renewed_until_it_is_revoked() {
    let plane = ControlPlane::start_api("enrolment").await;
    let fleet = Fleet::start().await;

    // The administrator of a lead's machine invites somebody, who logs in.
    let invited = fleet.invite().await;
    let login = command(&invited, "login");
    assert_eq!(login[1], fleet.url);
    let mut foreign = login.clone();
    let strange = format!("sha256:{}", "0".repeat(64));
    *foreign.last_mut().unwrap() = &strange;
    fleet.fails("ann", &foreign, "instead of sha256:0000");
    fleet.succeeds("ann", &login);
    fleet.fails("thief", &login, "this token was used already");
    let mut unknown = login.clone();
    unknown[3] = "0123456789abcdef";
    fleet.fails("thief", &unknown, "this token is unknown or has ended");
    assert!(fleet.succeeds("ann", &["get", "clusters"]).starts_with("NAME"));
    let key = std::fs::metadata(fleet.folder.join("ann/.config/qonnect/key.pem")).unwrap();
    assert_eq!(std::os::unix::fs::PermissionsExt::mode(&key.permissions()) & 0o777, 0o600);

    // She adds a cluster, which joins with a key that it makes itself.
    let added = fleet.succeeds("ann", &["cluster", "add", "home", "--tier", "edge", "--push"]);
    assert!(added.starts_with("Add home: commit ") && added.contains("--image agent:1"), "{added}");
    let mut join = command(&added, "join");
    join.push("--dry-run");
    let objects = fleet.succeeds("nobody", &join);
    let secrets = prepare(&plane, &objects).await;
    let kubeconfig = install(&plane.kubeconfig_path(), false).await;
    let _audit = Audit::of(&kubeconfig);
    let mut agent = agent(&fleet, &kubeconfig, &objects);
    let renewals = async || {
        let data = secrets.get("qonnect-identity").await.unwrap().data.unwrap_or_default();
        assert!(
            data.contains_key("token") != data.contains_key("tls.key"),
            "one of the two: {:?}",
            data.keys()
        );
        data.get("renew-at").map(|text| String::from_utf8(text.0.clone()).unwrap())
    };
    let mut last = None;
    for number in 1..=3 {
        last = wait_for(&format!("certificate {number}"), PATIENCE, async || match renewals().await {
            Some(next) if Some(&next) != last.as_ref() => Ok(Some(next)),
            _ => Err(format!("{}\n{}", agent.tail(), fleet.lead.tail())),
        })
        .await;
    }
    wait_for("a cluster that is Ready", PATIENCE, async || {
        let clusters = fleet.succeeds("ann", &["get", "clusters"]);
        let is_ready = clusters.lines().any(|line| line.starts_with("home ") && line.contains(" Ready "));
        if is_ready { Ok(()) } else { Err(format!("{clusters}\n{}", agent.tail())) }
    })
    .await;
    // She adds another one while kubectl is still connected to the first.
    let other = fleet.succeeds("ann", &["cluster", "add", "third", "--tier", "edge"]);
    std::fs::create_dir_all(fleet.folder.join("ann/.kube")).unwrap();
    std::fs::copy(plane.kubeconfig_path(), fleet.folder.join("ann/.kube/config")).unwrap();
    fleet.fails("ann", &command(&other, "join"), "` is the cluster `home`, so nothing was changed");
    let again =
        fleet.succeeds("ann", &["cluster", "add", "home"]).replace("--cluster-id ", "--cluster-id not-");
    fleet.fails(
        "ann",
        &command(&again, "join"),
        "`home` is another Kubernetes cluster than the kubectl context",
    );
    // Once, before the lead has read the document of the cluster.
    assert!(agent.ended().is_none() && agent.log().matches("lead lost").count() <= 1, "{}", agent.tail());

    // Its certificate is revoked, and it gets no other one.
    let as_agent = || {
        let file = |name: &str| fleet.folder.join("agent/identity").join(name).display().to_string();
        let (authority, certificate, key) = (file("ca.crt"), file("tls.crt"), file("tls.key"));
        let flags =
            ["--lead", &fleet.url, "--authority", &authority, "--certificate", &certificate, "--key", &key];
        let output = fleet.run("nobody", &[&["get", "clusters"], &flags[..]].concat());
        String::from_utf8(output.stderr).unwrap()
    };
    assert!(as_agent().contains("names `cluster/home`"), "{}", as_agent());
    fleet.fails("ann", &["cluster", "revoke", "hone"], "the fleet has no cluster `hone`");
    fleet.succeeds("ann", &["cluster", "revoke", "home"]);

    assert!(as_agent().contains("the certificate of `cluster/home` is revoked"), "{}", as_agent());

    wait_for("an agent that gets no certificate", PATIENCE, async || {
        let refusal = "the certificate cannot be renewed, will retry error=\"the lead refuses: the certificate of `cluster/home` is revoked";
        if agent.log().contains(refusal) { Ok(()) } else { Err(agent.tail()) }
    })
    .await;

    // It joins again, and the running agent finds the token.
    let added = fleet.succeeds("ann", &["cluster", "add", "home"]);
    prepare(&plane, &fleet.succeeds("nobody", &[&command(&added, "join")[..], &["--dry-run"]].concat()))
        .await;
    wait_for("a certificate that is accepted", PATIENCE, async || {
        if as_agent().contains("names `cluster/home`") { Ok(()) } else { Err(agent.tail()) }
    })
    .await;
    no_secret_in(&fleet.folder, login[3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_of_people_last_beside_each_other_and_end_with_a_revocation() {
    let fleet = Fleet::start().await;
    fleet.log_in().await;
    let invited = [(); 3].map(|()| fleet.succeeds("ann", &["invite", "reader"]));
    fleet.succeeds("first", &command(&invited[0], "login"));
    fleet.succeeds("second", &command(&invited[1], "login"));

    // Commands that all find the renewal due leave a certificate that fits its key.
    let login = fleet.folder.join("first/.config/qonnect/login.json");
    for _ in 0..5 {
        std::fs::write(&login, json!({"leads": [fleet.url], "renewAt": "2000-01-01T00:00:00Z"}).to_string())
            .unwrap();
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| fleet.succeeds("first", &["get", "clusters"]));
            }
        });
    }

    fleet.succeeds("ann", &["revoke", "admin", "reader"]);
    fleet.fails("third", &command(&invited[2], "login"), "`reader` was revoked after this token was made");
    fleet.log_in().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_follows_its_leads_to_a_new_authority() {
    let plane = ControlPlane::start_api("new-authority").await;
    let fleet = Fleet::start().await;
    fleet.log_in().await;
    let added = fleet.succeeds("ann", &["cluster", "add", "home", "--tier", "edge", "--push"]);
    let mut join = command(&added, "join");
    join.push("--dry-run");
    let objects = fleet.succeeds("nobody", &join);
    let secrets = prepare(&plane, &objects).await;
    let kubeconfig = install(&plane.kubeconfig_path(), false).await;
    let _audit = Audit::of(&kubeconfig);
    let agent = agent(&fleet, &kubeconfig, &objects);
    let read = async |name: &str| {
        let data = secrets.get("qonnect-identity").await.unwrap().data.unwrap_or_default();
        data.get(name).map(|text| String::from_utf8(text.0.clone()).unwrap()).unwrap_or_default()
    };
    let trusts = async |authorities: &[&str]| {
        wait_for(&format!("an agent that trusts {} authorities", authorities.len()), PATIENCE, async || {
            let known = read("ca.crt").await;
            let is_so = known.matches("BEGIN").count() == authorities.len()
                && authorities.iter().all(|authority| known.contains(authority.trim()));
            if is_so { Ok(()) } else { Err(format!("{known}\n{}\n{}", agent.tail(), fleet.lead.tail())) }
        })
        .await;
    };

    let (folder, other) = (fleet.folder.join("authority"), fleet.folder.join("new"));
    let mut certs = Command::new(programs::qonnect());
    certs.args(["certs", "--out"]).arg(&other);
    run_command(certs);
    let [old, new] = [&folder, &other].map(|folder| std::fs::read_to_string(folder.join("ca.pem")).unwrap());
    trusts(&[&old]).await;
    std::fs::write(folder.join("ca.pem"), format!("{old}{new}")).unwrap();
    trusts(&[&old, &new]).await;

    // The new authority signs from now on: also the certificate of the lead, which the agent has to accept.
    std::fs::copy(other.join("ca.key"), folder.join("ca.key")).unwrap();
    std::fs::write(folder.join("ca.pem"), format!("{new}{old}")).unwrap();
    wait_for("certificates of the new authority", PATIENCE, async || {
        let certificate = fleet.folder.join("certificate.pem");
        std::fs::write(&certificate, read("tls.crt").await).unwrap();
        let mut verify = Command::new("openssl");
        verify.args(["verify", "-CAfile"]).arg(other.join("ca.pem")).arg(&certificate);
        let output = verify.output().unwrap();
        if output.status.success() { Ok(()) } else { Err(format!("{output:?}\n{}", agent.tail())) }
    })
    .await;
    std::fs::write(folder.join("ca.pem"), &new).unwrap();
    trusts(&[&new]).await;
    let last = read("renew-at").await;
    wait_for("one more certificate", PATIENCE, async || {
        if read("renew-at").await != last { Ok(()) } else { Err(agent.tail()) }
    })
    .await;
}

/// Returns the program and the configuration of leads that the page about leads shows for an authority elsewhere.
fn authority_elsewhere() -> (String, String) {
    let page = folder::repository().join("reconciler/docs/leads.md");
    let blocks = run(folder::repository().join("tests/page.py"), &[page.to_str().unwrap()]);
    let blocks: Vec<Value> = serde_json::from_str(&blocks).unwrap();
    let mut texts = blocks.iter().filter(|block| block["heading"] == "An authority elsewhere");
    let mut text = || texts.next().unwrap()["text"].as_str().unwrap().to_owned();
    (text(), text())
}

/// Configures a lead as that page says.
fn sign_elsewhere(folder: &Path, config: &mut Value) {
    let (program, example) = authority_elsewhere();
    // The key is where only the program looks for it.
    let elsewhere = folder.with_file_name("elsewhere");
    std::fs::create_dir(&elsewhere).unwrap();
    std::fs::copy(folder.join("ca.pem"), elsewhere.join("ca.pem")).unwrap();
    std::fs::rename(folder.join("ca.key"), elsewhere.join("ca.key")).unwrap();
    let text = program.replace("/etc/authority", elsewhere.to_str().unwrap());
    std::fs::write(folder.join("sign"), text).unwrap();
    std::fs::set_permissions(folder.join("sign"), Permissions::from_mode(0o755)).unwrap();
    let example: Value =
        qonnect_schema::yaml::from_str(&example.replace("/etc/qonnect", folder.to_str().unwrap())).unwrap();
    config["authority"] = example["authority"].clone();
    config["authority"]["agentImage"] = "agent:1".into();
    config["tls"] = example["tls"].clone();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_signs_for_leads_that_do_not_have_the_key_of_the_authority() {
    let plane = ControlPlane::start_api("authority").await;
    let fleet = Fleet::start_with(sign_elsewhere).await;
    fleet.log_in().await;
    let added = fleet.succeeds("ann", &["cluster", "add", "home", "--tier", "edge", "--push"]);
    let mut join = command(&added, "join");
    join.push("--dry-run");
    let objects = fleet.succeeds("nobody", &join);
    prepare(&plane, &objects).await;
    let kubeconfig = install(&plane.kubeconfig_path(), false).await;
    let _audit = Audit::of(&kubeconfig);
    let agent = agent(&fleet, &kubeconfig, &objects);
    wait_for("a cluster that is Ready", PATIENCE, async || {
        let clusters = fleet.succeeds("ann", &["get", "clusters"]);
        let is_ready = clusters.lines().any(|line| line.starts_with("home ") && line.contains(" Ready "));
        if is_ready { Ok(()) } else { Err(format!("{clusters}\n{}\n{}", agent.tail(), fleet.lead.tail())) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn people_reach_leads_through_a_proxy_or_around_it() {
    let fleet = Fleet::start_with(|_, config| config["hostNames"] = json!(["0.0.0.0"])).await;
    let proxy = HttpProxy::start(&fleet.folder.join("proxy")).await;
    let invited = fleet.invite().await;
    let mut login = command(&invited, "login");
    // A proxy is not used for localhost. This address leads to the same place.
    let elsewhere = fleet.url.replace("localhost", "0.0.0.0");
    login[1] = &elsewhere;
    let seen = || proxy.log().matches(elsewhere.trim_start_matches("https://")).count();

    let output = fleet.run_behind(Some(&proxy.url()), "ann", &login);
    assert!(output.status.success(), "{output:?}");
    let logged_in = seen();
    assert!(logged_in > 0, "{}", proxy.log());
    let get = ["get", "clusters"];
    let output = fleet.run_behind(Some(&proxy.url()), "ann", &get);
    assert!(output.status.success() && seen() > logged_in, "{output:?}\n{}", proxy.log());

    // This proxy does not reach the lead, nor anything else.
    let nowhere = format!("http://127.0.0.1:{}", free_port());
    let output = fleet.run_behind(Some(&nowhere), "ann", &get);
    assert!(output.status.success(), "{output:?}");
}

/// Panics if a log contains the token.
fn no_secret_in(folder: &Path, token: &str) {
    for name in ["lead.log", "agent.log"] {
        let log = std::fs::read_to_string(folder.join(name)).unwrap();
        assert!(!log.contains(token), "{name} contains the token");
    }
}
