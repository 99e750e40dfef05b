//! Gets certificates from the leads for the proxies that encrypt calls between clusters.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_agent_core::state::{Keys, WantedKeys};
use qonnect_net::enrol::NewKey;
use qonnect_net::retry::Backoff;
use qonnect_schema::api::{ProxyCertificate, SigningRequest};
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;
use tracing::info;

use crate::uplink::Uplink;

/// How often to look for certificates to renew, and for a change of the leads' authorities.
const LOOK: Duration = Duration::from_secs(60 * 60);

/// The keys of an application, or why it has none.
pub(crate) type Answer = (String, Result<Keys, String>);

/// Keeps a certificate for each wanted application. Sends each new one, and why there is none when that changes. Ends with its receiver.
pub(crate) async fn provide(
    mut wanted: watch::Receiver<WantedKeys>,
    uplink: Arc<Uplink>,
    sender: mpsc::Sender<Answer>,
) {
    // When each certificate is due, or why there is none.
    let mut known: BTreeMap<String, Result<Timestamp, String>> = BTreeMap::new();
    let mut applications = WantedKeys::new();
    let mut authorities = String::new();
    let mut backoff = Backoff::default();
    loop {
        let before = std::mem::replace(&mut applications, wanted.borrow_and_update().clone());
        known.retain(|application, _| applications.get(application) == before.get(application));
        // Proxies have to trust a new authority before the first certificate that it signs.
        if known.values().any(Result::is_ok)
            && let Some(now) = uplink.authorities().await
            && now != authorities
        {
            known.clear();
        }
        for application in applications.clone().into_keys() {
            if matches!(known.get(&application), Some(Ok(due)) if *due > Timestamp::now()) {
                continue;
            }
            let answer = match request(&uplink, &application).await {
                Ok((keys, renew_at)) => {
                    info!(application, %renew_at, "its proxies have a new certificate");
                    authorities.clone_from(&keys.authorities);
                    known.insert(application.clone(), Ok(renew_at));
                    Ok(keys)
                }
                Err(why) => {
                    let before = known.insert(application.clone(), Err(why.clone()));
                    if before == Some(Err(why.clone())) {
                        continue;
                    }
                    Err(why)
                }
            };
            if sender.send((application, answer)).await.is_err() {
                return;
            }
        }
        let due: Result<Vec<Timestamp>, _> = known.values().cloned().collect();
        let wait = match due {
            Ok(due) => {
                backoff.succeeded();
                let next = due.into_iter().min().map(|due| due.duration_since(Timestamp::now()));
                next.map_or(LOOK, |next| LOOK.min(next.try_into().unwrap_or_default()))
            }
            Err(_) => backoff.failed(),
        };
        tokio::select! {
            changed = wanted.changed() => if changed.is_err() { return },
            () = sleep(wait) => {}
        }
    }
}

/// Makes a key, and gets a certificate for it.
async fn request(uplink: &Uplink, application: &str) -> Result<(Keys, Timestamp), String> {
    let NewKey { key, request } = NewKey::generate(application).map_err(|error| error.to_string())?;
    let ProxyCertificate { certificate, authorities, renew_at } =
        uplink.proxy_certificate(application, &SigningRequest { request }).await?;
    Ok((Keys { authorities, certificate, key }, renew_at))
}
