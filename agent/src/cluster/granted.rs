//! Makes the service accounts of applications.
//!
//! The agent makes each account in the namespace of its application and binds it to a ClusterRole there. So neither an application nor the
//! agent can reach the Secrets and workloads of other namespaces.

use std::sync::Arc;

use k8s_openapi::api::core::v1::ServiceAccount;
use k8s_openapi::api::rbac::v1::{ClusterRole, RoleBinding};
use kube::api::{Api, Patch, PatchParams};
use qonnect_agent_core::account::{Accounts as ApplicationAccounts, TRUSTED};
use qonnect_agent_core::pod_security::Floor;
use qonnect_agent_core::prune::MADE_BY_AGENT;
use qonnect_agent_core::state::FIELD_MANAGER;
use qonnect_schema::documents::tenant::PodSecurity;
use qonnect_schema::manifest::ObjectId;
use serde_json::json;

use super::accounts::{Accounts, Grant, parts};
use super::client::{Cluster, within};
use super::error::Error;
use super::failure::{ObjectFailure, failure, lasting};
use super::rights::Right;
use crate::config::Config;

/// Gives an account its role in a namespace.
struct Binding<'a> {
    role: &'a str,
    /// The namespace of the account.
    home: &'a str,
    account: &'a str,
    grant: Grant,
    /// The name of the RoleBinding.
    name: String,
}

impl Cluster {
    /// Finds out who writes the objects of applications. The configuration says it. If it does not, each application gets an account, in
    /// clusters that have the role for them. Clusters of agents that were installed before have none, and the agent writes there itself.
    pub(crate) async fn grant(mut self, config: &Config) -> Result<(Self, ApplicationAccounts), Error> {
        let Config { impersonate: configured, pod_security, trusted, .. } = config;
        let is_usual = *configured == ApplicationAccounts::default() && self.has_role().await?;
        let accounts = if is_usual { ApplicationAccounts::usual() } else { configured.clone() };
        self.accounts = Accounts::granting(accounts.cluster_role.clone());
        let level = pod_security.or(accounts.cluster_role.is_some().then_some(PodSecurity::Baseline));
        self.pod_security = Floor { level, trusted: trusted.clone() };
        Ok((self, ApplicationAccounts { trusted: trusted.clone(), ..accounts }))
    }

    async fn has_role(&self) -> Result<bool, Error> {
        let roles: Api<ClusterRole> = Api::all(self.client.clone());
        match roles.get_metadata_opt(ApplicationAccounts::ROLE).await {
            Ok(found) => Ok(found.is_some()),
            // An agent that may not read the role may not give it to an account either. But an API server that is starting refuses
            // everybody, and then also the question for a right.
            Err(kube::Error::Api(status)) if status.code == 403 => {
                let read = Right::new("rbac.authorization.k8s.io", "clusterroles", None, &["get"]);
                let refused = self.refused(&read.named(Some(ApplicationAccounts::ROLE))).await;
                match refused.map_err(Error::Api)?.is_empty() {
                    true => Err(Error::Api(status.message)),
                    false => Ok(false),
                }
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Makes the account of an application and gives it its role in the namespace of an object, unless that was done before.
    pub(super) async fn ensure_account(
        &self,
        user: &Option<Arc<str>>,
        id: &ObjectId,
    ) -> Result<(), ObjectFailure> {
        let Some(binding) = self.binding(user, &id.namespace) else {
            self.note_trusted(user, &id.namespace);
            return Ok(());
        };
        if self.accounts.granted().contains(&binding.grant) {
            Ok(())
        } else {
            self.make_account(binding).await
        }
    }

    /// Makes an account and its binding again, because the API server has refused it. Returns whether the agent has made them.
    pub(super) async fn repair_account(
        &self,
        user: &Option<Arc<str>>,
        namespace: &str,
    ) -> Result<bool, ObjectFailure> {
        let Some(binding) = self.binding(user, namespace) else { return Ok(false) };
        self.make_account(binding).await.map(|()| true)
    }

    /// Fails for a manifest that would replace the binding of an account.
    pub(super) fn spare_accounts(&self, user: &Option<Arc<str>>, id: &ObjectId) -> Result<(), ObjectFailure> {
        let Some(Binding { account, .. }) = self.binding(user, &id.namespace) else { return Ok(()) };
        let is_reserved =
            id.name.strip_prefix(account).is_some_and(|rest| rest.is_empty() || rest.starts_with("-of-"));
        match id.kind == "RoleBinding" && is_reserved {
            true => Err(lasting(
                "Invalid",
                "the agent gives accounts their role under this name; choose another one",
            )),
            false => Ok(()),
        }
    }

    async fn make_account(
        &self,
        Binding { role, home, account, grant, name }: Binding<'_>,
    ) -> Result<(), ObjectFailure> {
        let metadata = |name: &str, namespace: &str| json!({"name": name, "namespace": namespace, "annotations": {MADE_BY_AGENT: "true"}});
        let service_account =
            json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata(account, home)});
        let binding = json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": metadata(&name, &grant.namespace),
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role},
            "subjects": [{"kind": "ServiceAccount", "name": account, "namespace": home}],
        });
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let accounts: Api<ServiceAccount> = Api::namespaced(self.client.clone(), home);
        accounts.patch(account, &params, &Patch::Apply(service_account)).await.map_err(failure)?;
        let bindings: Api<RoleBinding> = Api::namespaced(self.client.clone(), &grant.namespace);
        bindings.patch(&name, &params, &Patch::Apply(binding)).await.map_err(failure)?;
        self.accounts.add(grant);
        Ok(())
    }

    /// A trusted application needs no account. It reads its objects like the others.
    fn note_trusted(&self, user: &Option<Arc<str>>, namespace: &str) {
        if user.as_deref() == Some(TRUSTED) {
            self.accounts.add(Grant { namespace: namespace.into(), user: TRUSTED.into() });
        }
    }

    /// Finds an account that an earlier run of the agent has made. Without it, the objects that only it may read would seem deleted.
    pub(crate) async fn find_account(&self, user: Arc<str>, namespace: &str) {
        let user = Some(user);
        match self.binding(&user, namespace) {
            None => self.note_trusted(&user, namespace),
            Some(Binding { grant, .. }) => {
                if within(self.lacks_account(&user, namespace)).await.is_ok_and(|lacks| !lacks) {
                    self.accounts.add(grant);
                }
            }
        }
    }

    /// Returns whether the agent has yet to give an account its role in a namespace.
    pub(super) async fn lacks_account(
        &self,
        user: &Option<Arc<str>>,
        namespace: &str,
    ) -> Result<bool, ObjectFailure> {
        let Some(Binding { grant, name, .. }) = self.binding(user, namespace) else { return Ok(false) };
        let bindings: Api<RoleBinding> = Api::namespaced(self.client.clone(), &grant.namespace);
        Ok(bindings.get_metadata_opt(&name).await.map_err(failure)?.is_none())
    }

    /// Returns what gives an account its role in the namespace of an object; `None` if the agent does not make the accounts.
    fn binding<'a>(&'a self, user: &'a Option<Arc<str>>, namespace: &str) -> Option<Binding<'a>> {
        let (user, role) = (user.as_ref()?, self.accounts.cluster_role.as_ref()?);
        let (home, account) = parts(user)?;
        let is_home = namespace.is_empty() || namespace == home;
        let (namespace, name) = match is_home {
            true => (home, account.to_owned()),
            false => (namespace, format!("{account}-of-{home}")),
        };
        let grant = Grant { namespace: namespace.to_owned(), user: user.clone() };
        Some(Binding { role, home, account, grant, name })
    }
}
