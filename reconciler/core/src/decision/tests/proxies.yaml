---
# clusters/a/shop/_services/configmap-db-qonnect-out.yaml
apiVersion: v1
data:
  authority.json: |
    {
      "resources": [
        {
          "@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret",
          "name": "authority",
          "validation_context": {
            "match_typed_subject_alt_names": [
              {
                "matcher": {
                  "exact": "shop.application.qonnect.internal"
                },
                "san_type": "DNS"
              }
            ],
            "trusted_ca": {
              "filename": "/keys/ca.crt"
            },
            "watched_directory": {
              "path": "/keys"
            }
          }
        }
      ]
    }
  certificate.json: |
    {
      "resources": [
        {
          "@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret",
          "name": "certificate",
          "tls_certificate": {
            "certificate_chain": {
              "filename": "/keys/tls.crt"
            },
            "private_key": {
              "filename": "/keys/tls.key"
            },
            "watched_directory": {
              "path": "/keys"
            }
          }
        }
      ]
    }
  envoy.json: |
    {
      "node": {
        "cluster": "shop",
        "id": "db-qonnect-out"
      },
      "static_resources": {
        "clusters": [
          {
            "circuit_breakers": {
              "thresholds": [
                {
                  "max_connections": 10000,
                  "max_pending_requests": 10000,
                  "max_requests": 10000,
                  "max_retries": 10000
                }
              ]
            },
            "cluster_type": {
              "name": "envoy.clusters.dns",
              "typed_config": {
                "@type": "type.googleapis.com/envoy.extensions.clusters.dns.v3.DnsCluster",
                "dns_failure_refresh_rate": {
                  "base_interval": "0.2s",
                  "max_interval": "1s"
                },
                "dns_lookup_family": "ALL"
              }
            },
            "connect_timeout": "1s",
            "load_assignment": {
              "cluster_name": "p0",
              "endpoints": [
                {
                  "lb_endpoints": [
                    {
                      "endpoint": {
                        "address": {
                          "socket_address": {
                            "address": "db-qonnect-out",
                            "port_value": 3306
                          }
                        }
                      }
                    }
                  ]
                }
              ]
            },
            "name": "p0",
            "transport_socket": {
              "name": "envoy.transport_sockets.tls",
              "typed_config": {
                "@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext",
                "common_tls_context": {
                  "tls_certificate_sds_secret_configs": [
                    {
                      "name": "certificate",
                      "sds_config": {
                        "path_config_source": {
                          "path": "/config/certificate.json"
                        },
                        "resource_api_version": "V3"
                      }
                    }
                  ],
                  "tls_params": {
                    "tls_maximum_protocol_version": "TLSv1_3",
                    "tls_minimum_protocol_version": "TLSv1_3"
                  },
                  "validation_context_sds_secret_config": {
                    "name": "authority",
                    "sds_config": {
                      "path_config_source": {
                        "path": "/config/authority.json"
                      },
                      "resource_api_version": "V3"
                    }
                  }
                },
                "sni": "shop.application.qonnect.internal"
              }
            },
            "upstream_connection_options": {
              "tcp_keepalive": {
                "keepalive_interval": 10,
                "keepalive_probes": 6,
                "keepalive_time": 60
              }
            }
          }
        ],
        "listeners": [
          {
            "address": {
              "socket_address": {
                "address": "::",
                "ipv4_compat": true,
                "port_value": 15021
              }
            },
            "filter_chains": [
              {
                "filters": [
                  {
                    "name": "envoy.filters.network.http_connection_manager",
                    "typed_config": {
                      "@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
                      "http_filters": [
                        {
                          "name": "envoy.filters.http.health_check",
                          "typed_config": {
                            "@type": "type.googleapis.com/envoy.extensions.filters.http.health_check.v3.HealthCheck",
                            "headers": [
                              {
                                "name": ":path",
                                "string_match": {
                                  "exact": "/ready"
                                }
                              }
                            ],
                            "pass_through_mode": false
                          }
                        },
                        {
                          "name": "envoy.filters.http.router",
                          "typed_config": {
                            "@type": "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router"
                          }
                        }
                      ],
                      "route_config": {
                        "virtual_hosts": [
                          {
                            "domains": [
                              "*"
                            ],
                            "name": "health"
                          }
                        ]
                      },
                      "stat_prefix": "health"
                    }
                  }
                ]
              }
            ],
            "name": "health",
            "tcp_keepalive": {
              "keepalive_interval": 10,
              "keepalive_probes": 6,
              "keepalive_time": 60
            }
          },
          {
            "address": {
              "socket_address": {
                "address": "::",
                "ipv4_compat": true,
                "port_value": 3306
              }
            },
            "filter_chains": [
              {
                "filters": [
                  {
                    "name": "envoy.filters.network.tcp_proxy",
                    "typed_config": {
                      "@type": "type.googleapis.com/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy",
                      "backoff_options": {
                        "base_interval": "0.1s",
                        "max_interval": "0.5s"
                      },
                      "cluster": "p0",
                      "idle_timeout": "0s",
                      "max_connect_attempts": 40,
                      "stat_prefix": "p0"
                    }
                  }
                ]
              }
            ],
            "name": "p0",
            "tcp_keepalive": {
              "keepalive_interval": 10,
              "keepalive_probes": 6,
              "keepalive_time": 60
            }
          }
        ]
      }
    }
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db-qonnect-out
  namespace: shop
---
# clusters/a/shop/_services/deployment-db-qonnect-out.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db-qonnect-out
  namespace: shop
spec:
  selector:
    matchLabels:
      qonnect.io/proxy: db-qonnect-out
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  template:
    metadata:
      annotations:
        qonnect.io/configuration: sha256:6db76e8e25906d0a80a6d6333808bad35131b5f07241f7c02501c984924f27f9
      labels:
        qonnect.io/proxy: db-qonnect-out
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --config-path
        - /config/envoy.json
        - --disable-hot-restart
        - --concurrency
        - "1"
        - --log-level
        - warning
        command:
        - /usr/local/bin/envoy
        image: envoyproxy/envoy:distroless-v1.40.0
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: envoy
        ports:
        - containerPort: 3306
          name: p0
        readinessProbe:
          failureThreshold: 30
          httpGet:
            path: /ready
            port: 15021
          periodSeconds: 1
          timeoutSeconds: 5
        resources:
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /config
          name: config
          readOnly: true
        - mountPath: /keys
          name: keys
          readOnly: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - configMap:
          name: db-qonnect-out
        name: config
      - name: keys
        secret:
          secretName: db-qonnect-out
---
# clusters/a/shop/_services/endpointslice-db-qonnect-out-qonnect.yaml
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses:
  - "10.0.0.2"
  conditions:
    ready: true
kind: EndpointSlice
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    endpointslice.kubernetes.io/managed-by: qonnect.io
    kubernetes.io/service-name: db-qonnect-out
    qonnect.io/application: shop
  name: db-qonnect-out-qonnect
  namespace: shop
ports:
- name: sql
  port: 30080
  protocol: TCP
---
# clusters/a/shop/_services/secret-db-qonnect-out.yaml
apiVersion: v1
kind: Secret
metadata:
  annotations:
    qonnect.io/keys: shop
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db-qonnect-out
  namespace: shop
---
# clusters/a/shop/_services/service-db-qonnect-out.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db-qonnect-out
  namespace: shop
spec:
  ports:
  - name: sql
    port: 3306
---
# clusters/a/shop/_services/service-db.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db
  namespace: shop
spec:
  ports:
  - name: sql
    port: 3306
  selector:
    qonnect.io/proxy: db-qonnect-out
---
# clusters/b/shop/db/00-configmap-db.yaml
apiVersion: v1
data:
  db: db
  value: "1"
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: db
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
    qonnect.io/component: db
  name: db
  namespace: shop
---
# clusters/b/shop/db/01-service-db.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: db
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
    qonnect.io/component: db
  name: db
  namespace: shop
spec:
  ports:
  - name: sql
    port: 3306
  selector:
    app: db
  type: LoadBalancer
---
# clusters/b/shop/db/02-service-db-qonnect.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: db
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
    qonnect.io/component: db
  name: db-qonnect
  namespace: shop
spec:
  ports:
  - name: sql
    nodePort: 30080
    port: 3306
    targetPort: 20000
  selector:
    qonnect.io/proxy: db-qonnect-in
  type: NodePort
---
# clusters/b/shop/db/03-service-db-qonnect-in.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: db
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
    qonnect.io/component: db
  name: db-qonnect-in
  namespace: shop
spec:
  ports:
  - name: sql
    port: 3306
  selector:
    app: db
---
# clusters/b/shop/db/04-secret-db-qonnect-in.yaml
apiVersion: v1
kind: Secret
metadata:
  annotations:
    qonnect.io/keys: shop
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: db
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
    qonnect.io/component: db
  name: db-qonnect-in
  namespace: shop
---
# clusters/b/shop/db/05-configmap-db-qonnect-in.yaml
apiVersion: v1
data:
  authority.json: |
    {
      "resources": [
        {
          "@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret",
          "name": "authority",
          "validation_context": {
            "match_typed_subject_alt_names": [
              {
                "matcher": {
                  "exact": "shop.application.qonnect.internal"
                },
                "san_type": "DNS"
              }
            ],
            "trusted_ca": {
              "filename": "/keys/ca.crt"
            },
            "watched_directory": {
              "path": "/keys"
            }
          }
        }
      ]
    }
  certificate.json: |
    {
      "resources": [
        {
          "@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret",
          "name": "certificate",
          "tls_certificate": {
            "certificate_chain": {
              "filename": "/keys/tls.crt"
            },
            "private_key": {
              "filename": "/keys/tls.key"
            },
            "watched_directory": {
              "path": "/keys"
            }
          }
        }
      ]
    }
  envoy.json: |
    {
      "node": {
        "cluster": "shop",
        "id": "db-qonnect-in"
      },
      "static_resources": {
        "clusters": [
          {
            "circuit_breakers": {
              "thresholds": [
                {
                  "max_connections": 10000,
                  "max_pending_requests": 10000,
                  "max_requests": 10000,
                  "max_retries": 10000
                }
              ]
            },
            "cluster_type": {
              "name": "envoy.clusters.dns",
              "typed_config": {
                "@type": "type.googleapis.com/envoy.extensions.clusters.dns.v3.DnsCluster",
                "dns_failure_refresh_rate": {
                  "base_interval": "0.2s",
                  "max_interval": "1s"
                },
                "dns_lookup_family": "ALL"
              }
            },
            "connect_timeout": "1s",
            "load_assignment": {
              "cluster_name": "p0",
              "endpoints": [
                {
                  "lb_endpoints": [
                    {
                      "endpoint": {
                        "address": {
                          "socket_address": {
                            "address": "db-qonnect-in",
                            "port_value": 3306
                          }
                        }
                      }
                    }
                  ]
                }
              ]
            },
            "name": "p0",
            "upstream_connection_options": {
              "tcp_keepalive": {
                "keepalive_interval": 10,
                "keepalive_probes": 6,
                "keepalive_time": 60
              }
            }
          }
        ],
        "listeners": [
          {
            "address": {
              "socket_address": {
                "address": "::",
                "ipv4_compat": true,
                "port_value": 15021
              }
            },
            "filter_chains": [
              {
                "filters": [
                  {
                    "name": "envoy.filters.network.http_connection_manager",
                    "typed_config": {
                      "@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
                      "http_filters": [
                        {
                          "name": "envoy.filters.http.health_check",
                          "typed_config": {
                            "@type": "type.googleapis.com/envoy.extensions.filters.http.health_check.v3.HealthCheck",
                            "headers": [
                              {
                                "name": ":path",
                                "string_match": {
                                  "exact": "/ready"
                                }
                              }
                            ],
                            "pass_through_mode": false
                          }
                        },
                        {
                          "name": "envoy.filters.http.router",
                          "typed_config": {
                            "@type": "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router"
                          }
                        }
                      ],
                      "route_config": {
                        "virtual_hosts": [
                          {
                            "domains": [
                              "*"
                            ],
                            "name": "health"
                          }
                        ]
                      },
                      "stat_prefix": "health"
                    }
                  }
                ]
              }
            ],
            "name": "health",
            "tcp_keepalive": {
              "keepalive_interval": 10,
              "keepalive_probes": 6,
              "keepalive_time": 60
            }
          },
          {
            "address": {
              "socket_address": {
                "address": "::",
                "ipv4_compat": true,
                "port_value": 20000
              }
            },
            "filter_chains": [
              {
                "filters": [
                  {
                    "name": "envoy.filters.network.tcp_proxy",
                    "typed_config": {
                      "@type": "type.googleapis.com/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy",
                      "backoff_options": {
                        "base_interval": "0.1s",
                        "max_interval": "0.5s"
                      },
                      "cluster": "p0",
                      "idle_timeout": "0s",
                      "max_connect_attempts": 40,
                      "stat_prefix": "p0"
                    }
                  }
                ],
                "transport_socket": {
                  "name": "envoy.transport_sockets.tls",
                  "typed_config": {
                    "@type": "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext",
                    "common_tls_context": {
                      "tls_certificate_sds_secret_configs": [
                        {
                          "name": "certificate",
                          "sds_config": {
                            "path_config_source": {
                              "path": "/config/certificate.json"
                            },
                            "resource_api_version": "V3"
                          }
                        }
                      ],
                      "tls_params": {
                        "tls_maximum_protocol_version": "TLSv1_3",
                        "tls_minimum_protocol_version": "TLSv1_3"
                      },
                      "validation_context_sds_secret_config": {
                        "name": "authority",
                        "sds_config": {
                          "path_config_source": {
                            "path": "/config/authority.json"
                          },
                          "resource_api_version": "V3"
                        }
                      }
                    },
                    "require_client_certificate": true
                  }
                }
              }
            ],
            "name": "p0",
            "tcp_keepalive": {
              "keepalive_interval": 10,
              "keepalive_probes": 6,
              "keepalive_time": 60
            }
          }
        ]
      }
    }
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: db
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
    qonnect.io/component: db
  name: db-qonnect-in
  namespace: shop
---
# clusters/b/shop/db/06-deployment-db-qonnect-in.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: db
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
    qonnect.io/component: db
  name: db-qonnect-in
  namespace: shop
spec:
  selector:
    matchLabels:
      qonnect.io/proxy: db-qonnect-in
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  template:
    metadata:
      annotations:
        qonnect.io/configuration: sha256:af498505022f428b997163ad4f938b871908374c1ed1e5b931e599ef68eca0fa
      labels:
        qonnect.io/application: shop
        qonnect.io/component: db
        qonnect.io/proxy: db-qonnect-in
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --config-path
        - /config/envoy.json
        - --disable-hot-restart
        - --concurrency
        - "1"
        - --log-level
        - warning
        command:
        - /usr/local/bin/envoy
        image: envoyproxy/envoy:distroless-v1.40.0
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: envoy
        ports:
        - containerPort: 20000
          name: p0
        readinessProbe:
          failureThreshold: 30
          httpGet:
            path: /ready
            port: 15021
          periodSeconds: 1
          timeoutSeconds: 5
        resources:
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        volumeMounts:
        - mountPath: /config
          name: config
          readOnly: true
        - mountPath: /keys
          name: keys
          readOnly: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - configMap:
          name: db-qonnect-in
        name: config
      - name: keys
        secret:
          secretName: db-qonnect-in
