//! `qonnect sim`: serves simulated clusters as Kubernetes APIs.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, bail};
use qonnect_schema::Cluster;
use qonnect_schema::units::Span;
use qonnect_sim::{ClusterConfig, Fleet, FleetConfig, serve_control};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The API servers listen on loopback, and stop with Ctrl-C. Their pods do not run any containers.

Examples:
  # Simulate the clusters of a repository, and look into one of them
  qonnect sim --repository example-repo --out /tmp/fleet --control 7482
  kubectl --kubeconfig /tmp/fleet/shop-berlin.kubeconfig get nodes

  # Simulate two clusters without a repository
  qonnect sim --cluster edge-1:cpu=2,memory=4Gi --cluster cloud-1 --out /tmp/fleet

  # Stop a cluster, and start it again
  curl -X POST 'http://127.0.0.1:7482/sim/kill?cluster=shop-berlin'
  curl -X POST 'http://127.0.0.1:7482/sim/resume?cluster=shop-berlin'

The commands of the control port are pause, resume, kill and fill (with &share=0.5, for example).")]
pub(crate) struct Args {
    /// Repository whose clusters to simulate
    #[arg(long, value_name = "DIR")]
    repository: Option<PathBuf>,
    /// Cluster to simulate, with its region, its number of nodes, and the type, spot, cpu, memory, storage, pods, energy,
    /// price and bandwidth of each node; repeatable
    #[arg(long, value_name = "NAME[:KEY=VALUE,...]")]
    cluster: Vec<ClusterConfig>,
    /// Folder for the kubeconfigs, one NAME.kubeconfig for each cluster
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Time until a scheduled pod is Ready, such as 500ms or 2s
    #[arg(long, value_name = "DURATION", default_value = "500ms")]
    ready_after: Span,
    /// Port that accepts commands such as /sim/kill; 0 chooses a free one
    #[arg(long, value_name = "PORT", default_value_t = 0)]
    control: u16,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    let mut clusters = args.cluster;
    if let Some(repository) = &args.repository {
        clusters.extend(declared(repository)?);
    }
    if clusters.is_empty() {
        bail!("no clusters to simulate: add --repository DIR or --cluster NAME");
    }
    clusters.sort_by(|a, b| a.name.cmp(&b.name));
    if let Some(pair) = clusters.windows(2).find(|pair| pair[0].name == pair[1].name) {
        bail!("two clusters have the name {:?}", pair[0].name);
    }
    let config = FleetConfig { clusters, ready_after: args.ready_after.as_duration() };
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(serve(config, &args.out, args.control))
}

async fn serve(config: FleetConfig, out: &std::path::Path, port: u16) -> anyhow::Result<()> {
    let fleet = Arc::new(Fleet::start(config).await?);
    let files = fleet.write_kubeconfigs(out)?;
    for (member, file) in fleet.members().iter().zip(files) {
        anstream::println!("{:<24} {}  {}", member.name(), member.url(), file.display());
    }
    let control = serve_control(fleet.clone(), port).await?;
    anstream::println!("ready: {} clusters, control http://{control}", fleet.members().len());
    tokio::signal::ctrl_c().await?;
    Ok(())
}

/// Returns the clusters that a repository declares.
fn declared(repository: &std::path::Path) -> anyhow::Result<Vec<ClusterConfig>> {
    let folder = repository.join(qonnect_schema::layout::CLUSTERS);
    let entries =
        std::fs::read_dir(&folder).with_context(|| format!("could not read {}", folder.display()))?;
    let mut clusters = Vec::new();
    for entry in entries {
        let path = entry?.path();
        if !path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml") {
            continue;
        }
        let bytes = std::fs::read(&path).with_context(|| format!("could not read {}", path.display()))?;
        let cluster: Cluster = qonnect_schema::yaml::from_bytes(&bytes).with_context(|| {
            format!("{} is not a valid Cluster; `qonnect validate` shows the errors", path.display())
        })?;
        clusters.push(ClusterConfig::from(&cluster));
    }
    Ok(clusters)
}
