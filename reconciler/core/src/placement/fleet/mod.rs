//! The clusters with their capacity and prices, the requests of pods, and the objective function.

pub(super) mod cluster;
pub(super) mod cluster_set;
pub(super) mod labels;
pub(super) mod latency;
pub(super) mod limit;
pub(super) mod maintenance;
pub(super) mod needs;
pub(super) mod nodes;
pub(super) mod objective;
pub(super) mod outlook;
pub(super) mod pack;
pub(super) mod raw;
pub(super) mod requests;
pub(super) mod resources;
pub(super) mod shortage;
