//! Reads at which addresses callers from outside the cluster reach an object or a node.

use qonnect_schema::documents::application::Expose;
use qonnect_schema::documents::external::{ExternalAddress, scheme};
use qonnect_schema::manifest::ObjectId;
use serde_json::Value;

/// The highest number of addresses of one object that are reported. Users need one, and reports stay small.
const ADDRESSES_MAX: usize = 8;

/// Returns the addresses of a Service, an Ingress or a Gateway, as the cluster has assigned them. The node port of `expose`
/// is left out, because the leads know it.
pub(crate) fn addresses(id: &ObjectId, object: &Value) -> Vec<ExternalAddress> {
    let mut all = match (&*id.group, &*id.kind) {
        ("", "Service") if !Expose::is_node_port_service(&id.name) => service(object),
        ("networking.k8s.io", "Ingress") => ingress(object),
        ("gateway.networking.k8s.io", "Gateway") => gateway(object),
        _ => return Vec::new(),
    };
    all.truncate(ADDRESSES_MAX);
    all
}

/// Returns the address at which callers reach the node ports of a node: its public address, or else the one inside its
/// network.
pub fn node_address(node: &Value) -> Option<&str> {
    ["ExternalIP", "ExternalDNS", "InternalIP", "Hostname"]
        .into_iter()
        .find_map(|kind| address_of(node, kind))
}

/// Returns the address of a node inside its network.
pub fn internal_address(node: &Value) -> Option<&str> {
    address_of(node, "InternalIP")
}

fn address_of<'a>(node: &'a Value, kind: &str) -> Option<&'a str> {
    items(&node["status"]["addresses"]).find(|address| address["type"] == kind)?["address"].as_str()
}

fn service(object: &Value) -> Vec<ExternalAddress> {
    let ports = items(&object["spec"]["ports"]);
    match object["spec"]["type"].as_str() {
        Some("LoadBalancer") => {
            let hosts = assigned(&object["status"]["loadBalancer"]["ingress"]);
            hosts.flat_map(|host| ports.clone().filter_map(move |port| at(port, "port", host))).collect()
        }
        Some("NodePort") => ports.filter_map(|port| at(port, "nodePort", "")).collect(),
        _ => Vec::new(),
    }
}

/// Returns the address of a port of a Service. `field` holds the number that callers use.
fn at(port: &Value, field: &str, host: &str) -> Option<ExternalAddress> {
    let number = u16::try_from(port[field].as_u64()?).ok()?;
    Some(ExternalAddress {
        scheme: scheme(port).into(),
        host: host.into(),
        port: number,
        path: String::new(),
    })
}

/// Returns an address for each rule. Rules without a host answer at the address of the Ingress itself.
fn ingress(object: &Value) -> Vec<ExternalAddress> {
    let own: Vec<&str> = assigned(&object["status"]["loadBalancer"]["ingress"]).collect();
    let encrypted: Vec<&str> = items(&object["spec"]["tls"])
        .flat_map(|tls| items(&tls["hosts"]))
        .filter_map(Value::as_str)
        .collect();
    let of_rule = |rule: &Value| {
        let path = rule["http"]["paths"][0]["path"].as_str().filter(|path| *path != "/").unwrap_or_default();
        let hosts = match rule["host"].as_str() {
            // A wildcard is no address that a browser can open.
            Some(host) if host.starts_with('*') => Vec::new(),
            Some(host) => vec![host],
            None => own.clone(),
        };
        let address = |host: &str| web(encrypted.contains(&host), host, path);
        hosts.into_iter().map(address).collect::<Vec<_>>()
    };
    let rules = items(&object["spec"]["rules"]);
    let mut all: Vec<_> = rules.flat_map(of_rule).collect();
    if all.is_empty() && !object["spec"]["defaultBackend"].is_null() {
        all.extend(own.iter().map(|host| web(false, host, "")));
    }
    all
}

fn web(is_encrypted: bool, host: &str, path: &str) -> ExternalAddress {
    let (scheme, port) = if is_encrypted { ("https", 443) } else { ("http", 80) };
    ExternalAddress { scheme: scheme.into(), host: host.into(), port, path: path.into() }
}

fn gateway(object: &Value) -> Vec<ExternalAddress> {
    let hosts: Vec<&str> =
        items(&object["status"]["addresses"]).filter_map(|address| address["value"].as_str()).collect();
    let of_listener = |listener: &Value| {
        let own = listener["hostname"].as_str().filter(|name| !name.starts_with('*'));
        let scheme = match listener["protocol"].as_str() {
            Some("HTTP") => "http",
            Some("HTTPS") => "https",
            _ => "",
        };
        let port = u16::try_from(listener["port"].as_u64().unwrap_or_default()).unwrap_or_default();
        let address = |host: &&str| ExternalAddress {
            scheme: scheme.into(),
            host: own.unwrap_or(host).into(),
            port,
            path: String::new(),
        };
        hosts.iter().map(address).collect::<Vec<_>>()
    };
    items(&object["spec"]["listeners"]).flat_map(of_listener).collect()
}

/// Returns the host names and IP addresses that a load balancer has assigned.
fn assigned(ingress: &Value) -> impl Iterator<Item = &str> + Clone {
    items(ingress).filter_map(|address| address["hostname"].as_str().or_else(|| address["ip"].as_str()))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> + Clone {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn urls(object: Value) -> Vec<String> {
        let id = ObjectId::of(&object).unwrap();
        addresses(&id, &object).iter().map(|address| address.url("NODE")).collect()
    }

    fn object(api_version: &str, kind: &str, spec: Value, status: Value) -> Value {
        json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": "web"}, "spec": spec, "status": status})
    }

    #[test]
    fn a_service_is_reached_at_its_load_balancer_or_at_the_nodes() {
        let ports = json!([{"port": 80, "nodePort": 30080}, {"port": 5432, "nodePort": 30432}]);
        let service =
            |kind: &str, status| object("v1", "Service", json!({"type": kind, "ports": ports}), status);
        let balanced = json!({"loadBalancer": {"ingress": [{"ip": "203.0.113.7"}]}});
        assert_eq!(urls(service("LoadBalancer", balanced)), ["http://203.0.113.7", "203.0.113.7:5432"]);
        assert_eq!(urls(service("LoadBalancer", json!({}))), [""; 0]);
        assert_eq!(urls(service("NodePort", json!({}))), ["http://NODE:30080", "NODE:30432"]);
        assert_eq!(urls(service("ClusterIP", json!({}))), [""; 0]);
    }

    #[test]
    fn a_node_is_reached_at_its_public_address_if_it_has_one() {
        let address = |kind: &str, address: &str| json!({"type": kind, "address": address});
        let (inside, outside) = (address("InternalIP", "10.0.0.1"), address("ExternalIP", "203.0.113.7"));
        let node = |addresses: &[&Value]| json!({"status": {"addresses": addresses}});
        assert_eq!(node_address(&node(&[&inside, &outside])), Some("203.0.113.7"));
        assert_eq!(node_address(&node(&[&address("Hostname", "n1"), &inside])), Some("10.0.0.1"));
        assert_eq!(node_address(&node(&[])), None);
        assert_eq!(internal_address(&node(&[&outside, &inside])), Some("10.0.0.1"));
    }

    #[test]
    fn an_ingress_is_reached_at_the_hosts_of_its_rules() {
        let rules = json!([
            {"host": "shop.example.org", "http": {"paths": [{"path": "/cart"}]}},
            {"host": "*.example.org"},
            {"http": {"paths": [{"path": "/"}]}},
        ]);
        let spec = json!({"rules": rules, "tls": [{"hosts": ["shop.example.org"]}]});
        let status = json!({"loadBalancer": {"ingress": [{"hostname": "lb.example.net"}]}});
        let found = urls(object("networking.k8s.io/v1", "Ingress", spec, status));
        assert_eq!(found, ["https://shop.example.org/cart", "http://lb.example.net"]);
    }

    #[test]
    fn a_gateway_is_reached_at_its_listeners() {
        let listeners = json!([
            {"port": 80, "protocol": "HTTP"},
            {"port": 443, "protocol": "HTTPS", "hostname": "shop.example.org"},
        ]);
        let status = json!({"addresses": [{"type": "IPAddress", "value": "203.0.113.9"}]});
        let gateway =
            object("gateway.networking.k8s.io/v1", "Gateway", json!({"listeners": listeners}), status);
        assert_eq!(urls(gateway), ["http://203.0.113.9", "https://shop.example.org"]);
    }
}
