//! The service accounts that write the objects of applications.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyper::header::HeaderValue;
use kube::core::request;
use qonnect_schema::manifest::ObjectId;

/// The accounts of applications.
#[derive(Default)]
pub(super) struct Accounts {
    /// The ClusterRole that they get in their namespaces. `None`: people make the accounts.
    pub(super) cluster_role: Option<String>,
    granted: Mutex<BTreeSet<Grant>>,
}

/// An account that exists and has its role in a namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Grant {
    /// Empty for the cluster-scoped objects of a trusted application.
    pub(super) namespace: String,
    /// Such as `system:serviceaccount:shop:qonnect`.
    pub(super) user: Arc<str>,
}

impl Accounts {
    pub(super) fn granting(cluster_role: Option<String>) -> Self {
        Self { cluster_role, granted: Mutex::default() }
    }

    /// If so, each account reads its own objects of the kinds that the agent may not watch.
    pub(super) fn are_made_by_agent(&self) -> bool {
        self.cluster_role.is_some()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeSet<Grant>> {
        self.granted.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn granted(&self) -> BTreeSet<Grant> {
        self.lock().clone()
    }

    /// Returns an account that may read a namespace.
    pub(super) fn in_namespace(&self, namespace: &str) -> Option<Arc<str>> {
        self.lock().iter().find(|grant| grant.namespace == namespace).map(|grant| grant.user.clone())
    }

    pub(super) fn add(&self, grant: Grant) {
        self.lock().insert(grant);
    }

    /// Makes the accounts again that have a role in a namespace.
    pub(super) fn forget_namespace(&self, namespace: &str) {
        self.lock().retain(|grant| grant.namespace != namespace);
    }
}

/// Returns the namespace and the name of a service account.
pub(super) fn parts(user: &str) -> Option<(&str, &str)> {
    user.strip_prefix("system:serviceaccount:")?.split_once(':')
}

/// Returns whether an object is in the namespace of an account.
pub(super) fn is_at_home(user: &Option<Arc<str>>, id: &ObjectId) -> bool {
    user.as_ref().and_then(|user| parts(user)).is_some_and(|(home, _)| home == id.namespace)
}

/// Makes the API server treat a request as one of a service account, with the rights of that account.
///
/// # Errors
/// If no header can hold the name: parts of it come from Git or from the inventory.
pub(super) fn as_user(
    mut request: hyper::Request<Vec<u8>>,
    user: Option<&Arc<str>>,
) -> Result<hyper::Request<Vec<u8>>, kube::Error> {
    if let Some(user) = user {
        let name = HeaderValue::from_str(user)
            .map_err(|error| kube::Error::BuildRequest(request::Error::BuildRequest(error.into())))?;
        request.headers_mut().insert("impersonate-user", name);
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::super::failure::failure;
    use super::*;

    #[test]
    fn a_user_that_no_header_can_hold_is_an_error_of_its_object_alone() {
        let with = |user: &str| as_user(hyper::Request::new(Vec::new()), Some(&user.into()));
        let request = with("system:serviceaccount:shop:seller").unwrap();
        assert_eq!(request.headers()["impersonate-user"], "system:serviceaccount:shop:seller");
        let found = failure(with("system:serviceaccount:shop\nx:seller").unwrap_err());
        assert_eq!((found.reason.as_str(), found.transient), ("Invalid", false), "{}", found.message);
    }
}
