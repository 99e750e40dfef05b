//! Shared code of the tests: real processes, real API servers, simulated kubelets and servers.

pub mod approval;
pub mod fake_agents;
pub mod leads;
pub mod network;
pub mod revisions;
pub mod world;

pub mod api_proxy;
pub mod bookinfo;
pub mod collector;
pub mod control_plane;
pub mod idle_lead;
pub mod image;
pub mod installed;
pub mod kubelet;
pub mod member;
pub mod mesh;
pub mod real_cluster;

pub mod git;
pub mod git_contract;
pub mod git_servers;
pub mod github;
pub mod workflow;

pub mod http_proxy;
pub mod metrics;

pub mod offered;
pub mod programs;
pub mod proxy;

pub mod folder;
pub mod ports;
pub mod process;
pub mod simulated;
pub mod sources;
pub mod wait;
