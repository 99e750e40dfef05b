//! Real Kubernetes control planes, as child processes on loopback.
//!
//! They have no kubelets. [`crate::kubelet`] simulates those.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use kube::config::{KubeConfigOptions, Kubeconfig};
use serde_json::json;

use crate::folder;
use crate::installed::{AUDIT_LOG, READY, STARTING};
use crate::ports::free_port;
use crate::process::{Process, run};
use crate::wait::wait_for;

mod assets;
mod etcd;

pub use assets::Assets;

/// The longest time until an API server is ready, on a machine that is very busy.
const START: Duration = Duration::from_secs(120);

/// The administrator's token. It needs no protection: the API server listens on loopback until the test ends.
const TOKEN: &str = "administrator-of-a-test";

/// The API server of one cluster, with or without the controllers and the scheduler.
#[derive(Debug)]
pub struct ControlPlane {
    name: String,
    assets: Assets,
    folder: PathBuf,
    port: u16,
    /// The running processes, the API server first. Empty while the control plane is stopped.
    processes: Vec<Process>,
    with_controllers: bool,
}

impl ControlPlane {
    /// Starts a control plane with all controllers: Deployments get Pods, and Pods are bound to nodes.
    pub async fn start(name: &str) -> Self {
        Self::start_with(name, true).await
    }

    /// Starts only an API server. It stores objects, but no controller acts on them.
    pub async fn start_api(name: &str) -> Self {
        Self::start_with(name, false).await
    }

    async fn start_with(name: &str, with_controllers: bool) -> Self {
        let assets = Assets::find();
        let folder = folder::fresh(name);
        write_identities(&folder);
        let port = free_port();
        let mut plane =
            Self { name: name.into(), assets, folder, port, processes: Vec::new(), with_controllers };
        plane.resume().await;
        plane
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// The path of the administrator's kubeconfig.
    pub fn kubeconfig_path(&self) -> PathBuf {
        self.folder.join("kubeconfig")
    }

    /// Writes a kubeconfig that impersonates another user, such as `system:serviceaccount:qonnect:agent`, to test RBAC.
    pub fn kubeconfig_as(&self, user: &str) -> PathBuf {
        let path = self.folder.join(format!("kubeconfig-{}", user.replace([':', '/'], "-")));
        self.write_kubeconfig(&path, Some(user));
        path
    }

    /// Returns a client with the administrator's permissions. It belongs to the calling Tokio runtime.
    pub async fn client(&self) -> kube::Client {
        client(&self.kubeconfig_path()).await.expect("the kubeconfig of a test is valid")
    }

    /// Returns a client with the permissions of another user.
    pub async fn client_as(&self, user: &str) -> kube::Client {
        client(&self.kubeconfig_as(user)).await.expect("the kubeconfig of a test is valid")
    }

    /// Kills all processes at once. Stored objects are kept.
    pub fn stop(&mut self) {
        self.processes.clear();
    }

    /// Starts the processes again at the same address, and waits until the API server is ready.
    pub async fn resume(&mut self) {
        self.stop();
        self.note_in_audit_log(STARTING);
        self.processes.push(self.launch("kube-apiserver", self.api_server()));
        self.api_server_is_ready().await;
        self.note_in_audit_log(READY);
        if self.with_controllers {
            self.processes.push(self.launch("kube-controller-manager", self.controller_manager()));
            self.processes.push(self.launch("kube-scheduler", self.scheduler()));
        }
    }

    fn note_in_audit_log(&self, line: &str) {
        let path = self.folder.join(AUDIT_LOG);
        let append = || {
            std::fs::create_dir_all(path.with_file_name(""))?;
            File::options().create(true).append(true).open(&path)?.write_all(line.as_bytes())
        };
        append().expect("the folder of the test is writable");
    }

    /// Returns the last lines of the log of each process.
    pub fn tails(&self) -> String {
        self.processes.iter().map(Process::tail).collect::<Vec<_>>().join("\n")
    }

    fn launch(&self, program: &str, arguments: Vec<String>) -> Process {
        let mut command = Command::new(self.assets.program(program));
        command.args(arguments);
        let name = format!("{program} of {}", self.name);
        let log = self.folder.join(format!("{program}.log"));
        Process::start(&name, command, &log).unwrap_or_else(|error| panic!("{name} does not start: {error}"))
    }

    async fn api_server_is_ready(&mut self) {
        let certificate = self.certificate();
        let kubeconfig = self.kubeconfig_path();
        let what = format!("the API server of {}", self.name);
        wait_for(&what, START, async || {
            let process = &mut self.processes[0];
            if let Some(status) = process.ended() {
                panic!("{what} ended with {status}\n{}", process.tail());
            }
            let tail = process.tail();
            if !certificate.is_file() {
                return Err(format!("it has written no certificate yet\n{tail}"));
            }
            self.write_kubeconfig(&kubeconfig, None);
            readyz(&kubeconfig).await.map_err(|error| format!("{error}\n{tail}"))
        })
        .await;
    }

    fn certificate(&self) -> PathBuf {
        self.folder.join("certificates/apiserver.crt")
    }

    fn write_kubeconfig(&self, path: &Path, user: Option<&str>) {
        let mut identity = json!({"token": TOKEN});
        if let Some(user) = user {
            identity["as"] = json!(user);
        }
        let server = format!("https://127.0.0.1:{}", self.port);
        let kubeconfig = json!({
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": self.name, "cluster": {
                "server": server, "certificate-authority": self.certificate(),
            }}],
            "users": [{"name": "test", "user": identity}],
            "contexts": [{"name": self.name, "context": {"cluster": self.name, "user": "test"}}],
            "current-context": self.name,
        });
        std::fs::write(path, kubeconfig.to_string()).expect("the folder of the test is writable");
    }

    fn api_server(&self) -> Vec<String> {
        let file = |name| self.folder.join(name).display().to_string();
        vec![
            format!("--etcd-servers={}", etcd::url(&self.assets)),
            format!("--etcd-prefix=/{}", self.port),
            format!("--secure-port={}", self.port),
            "--bind-address=127.0.0.1".into(),
            // No client uses the Endpoints of the API server, and loopback addresses are not valid there.
            "--endpoint-reconciler-type=none".into(),
            "--allow-privileged=true".into(),
            format!("--cert-dir={}", file("certificates")),
            format!("--token-auth-file={}", file("tokens.csv")),
            "--authorization-mode=RBAC".into(),
            format!(
                "--audit-policy-file={}",
                folder::repository().join("tests/control-plane/audit.yaml").display()
            ),
            format!("--audit-log-path={}", file(AUDIT_LOG)),
            "--service-account-issuer=https://kubernetes.default.svc".into(),
            format!("--service-account-key-file={}", file("service-account.pem")),
            format!("--service-account-signing-key-file={}", file("service-account.pem")),
            // The API server calls webhooks at the addresses of their Services. These never lead out of this machine.
            format!("--service-cluster-ip-range=127.{}.0.0/16", 64 + self.port % 128),
            // `ServiceAccount` waits for a controller that creates tokens. `TaintNodesByCondition` taints new nodes
            // until another controller removes the taint. Neither controller runs here.
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition".into(),
        ]
    }

    fn controller_manager(&self) -> Vec<String> {
        let controllers = "deployment,replicaset,statefulset,daemonset,job,cronjob,namespace,garbagecollector,\
                           endpoint,endpointslice,serviceaccount";
        let mut arguments = self.client_arguments();
        arguments.push(format!("--controllers={controllers}"));
        arguments.push("--kube-api-qps=200".into());
        arguments.push("--kube-api-burst=400".into());
        arguments
    }

    fn scheduler(&self) -> Vec<String> {
        self.client_arguments()
    }

    fn client_arguments(&self) -> Vec<String> {
        vec![
            format!("--kubeconfig={}", self.kubeconfig_path().display()),
            "--leader-elect=false".into(),
            "--secure-port=0".into(),
        ]
    }
}

fn write_identities(folder: &Path) {
    let tokens = format!("{TOKEN},administrator,1,\"system:masters\"\n");
    std::fs::write(folder.join("tokens.csv"), tokens).expect("the folder of the test is writable");
    let key = folder.join("service-account.pem");
    let path = key.to_str().expect("paths of tests are UTF-8");
    run("ssh-keygen", &["-q", "-t", "ecdsa", "-b", "256", "-m", "PEM", "-N", "", "-f", path]);
}

/// Creates a client from a kubeconfig file, independent of the machine's own configuration.
pub async fn client(kubeconfig: &Path) -> Result<kube::Client, String> {
    rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
    let file = Kubeconfig::read_from(kubeconfig).map_err(|error| error.to_string())?;
    let options = KubeConfigOptions::default();
    let config = kube::Config::from_custom_kubeconfig(file, &options).await.map_err(|e| e.to_string())?;
    kube::Client::try_from(config).map_err(|error| error.to_string())
}

async fn readyz(kubeconfig: &Path) -> Result<(), String> {
    let request = http_get("/readyz");
    let answer = client(kubeconfig).await?.request_text(request).await;
    answer.map(drop).map_err(|error| error.to_string())
}

fn http_get(path: &str) -> axum::http::Request<Vec<u8>> {
    axum::http::Request::get(path).body(Vec::new()).expect("a fixed path is a sound request")
}
