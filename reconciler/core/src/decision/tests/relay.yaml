---
# clusters/b/shop/_services/endpointslice-db-qonnect-relay-b-qonnect.yaml
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses:
  - "10.0.0.3"
  conditions:
    ready: true
kind: EndpointSlice
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    endpointslice.kubernetes.io/managed-by: qonnect.io
    kubernetes.io/service-name: db-qonnect-relay-b
    qonnect.io/application: shop
  name: db-qonnect-relay-b-qonnect
  namespace: shop
ports:
- name: ""
  port: 30000
  protocol: TCP
---
# clusters/b/shop/_services/service-db-qonnect-relay-b.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db-qonnect-relay-b
  namespace: shop
spec:
  ports:
  - port: 21000
---
# clusters/c/shop/_services/configmap-db-qonnect-relay-b.yaml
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
      "bootstrap_extensions": [
        {
          "name": "envoy.bootstrap.reverse_tunnel.upstream_socket_interface",
          "typed_config": {
            "@type": "type.googleapis.com/envoy.extensions.bootstrap.reverse_tunnel.upstream_socket_interface.v3.UpstreamReverseConnectionSocketInterface",
            "stat_prefix": "tunnels"
          }
        },
        {
          "name": "envoy.bootstrap.internal_listener",
          "typed_config": {
            "@type": "type.googleapis.com/envoy.extensions.bootstrap.internal_listener.v3.InternalListener"
          }
        }
      ],
      "node": {
        "cluster": "shop",
        "id": "db-qonnect-relay-b"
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
                            "address": "127.0.0.1",
                            "port_value": 21000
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
          },
          {
            "circuit_breakers": {
              "thresholds": [
                {
                  "max_connections": 1000000,
                  "max_pending_requests": 1000000,
                  "max_requests": 1000000,
                  "max_retries": 1000000
                }
              ]
            },
            "load_assignment": {
              "cluster_name": "calls",
              "endpoints": [
                {
                  "lb_endpoints": [
                    {
                      "endpoint": {
                        "address": {
                          "envoy_internal_address": {
                            "server_listener_name": "calls"
                          }
                        }
                      }
                    }
                  ]
                }
              ]
            },
            "name": "calls",
            "typed_extension_protocol_options": {
              "envoy.extensions.upstreams.http.v3.HttpProtocolOptions": {
                "@type": "type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions",
                "explicit_http_config": {
                  "http2_protocol_options": {
                    "connection_keepalive": {
                      "interval": "5s",
                      "timeout": "5s"
                    }
                  }
                }
              }
            }
          },
          {
            "circuit_breakers": {
              "thresholds": [
                {
                  "max_connections": 1000000,
                  "max_pending_requests": 1000000,
                  "max_requests": 1000000,
                  "max_retries": 1000000
                }
              ]
            },
            "cluster_type": {
              "name": "envoy.clusters.reverse_connection",
              "typed_config": {
                "@type": "type.googleapis.com/envoy.extensions.clusters.reverse_connection.v3.ReverseConnectionClusterConfig",
                "host_id_format": "component"
              }
            },
            "lb_policy": "CLUSTER_PROVIDED",
            "name": "tunnels",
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
                "sni": "tunnel.shop.application.qonnect.internal"
              }
            },
            "typed_extension_protocol_options": {
              "envoy.extensions.upstreams.http.v3.HttpProtocolOptions": {
                "@type": "type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions",
                "explicit_http_config": {
                  "http2_protocol_options": {
                    "connection_keepalive": {
                      "interval": "5s",
                      "timeout": "5s"
                    }
                  }
                }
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
          },
          {
            "address": {
              "socket_address": {
                "address": "::",
                "ipv4_compat": true,
                "port_value": 21000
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
                      "cluster": "calls",
                      "idle_timeout": "0s",
                      "max_connect_attempts": 40,
                      "stat_prefix": "relay-0",
                      "tunneling_config": {
                        "hostname": "p0:1"
                      }
                    }
                  }
                ]
              },
              {
                "filter_chain_match": {
                  "server_names": [
                    "tunnel.shop.application.qonnect.internal"
                  ]
                },
                "filters": [
                  {
                    "name": "envoy.filters.network.reverse_tunnel",
                    "typed_config": {
                      "@type": "type.googleapis.com/envoy.extensions.filters.network.reverse_tunnel.v3.ReverseTunnel",
                      "ping_interval": "5s"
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
            "listener_filters": [
              {
                "name": "envoy.filters.listener.tls_inspector",
                "typed_config": {
                  "@type": "type.googleapis.com/envoy.extensions.filters.listener.tls_inspector.v3.TlsInspector"
                }
              }
            ],
            "name": "relay-0",
            "tcp_keepalive": {
              "keepalive_interval": 10,
              "keepalive_probes": 6,
              "keepalive_time": 60
            }
          },
          {
            "filter_chains": [
              {
                "filters": [
                  {
                    "name": "envoy.filters.network.http_connection_manager",
                    "typed_config": {
                      "@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
                      "codec_type": "HTTP2",
                      "http2_protocol_options": {
                        "allow_connect": true
                      },
                      "http_filters": [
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
                            "name": "calls",
                            "routes": [
                              {
                                "match": {
                                  "connect_matcher": {}
                                },
                                "route": {
                                  "cluster": "tunnels",
                                  "retry_policy": {
                                    "num_retries": 100,
                                    "retry_back_off": {
                                      "base_interval": "0.1s",
                                      "max_interval": "0.5s"
                                    },
                                    "retry_on": "connect-failure,refused-stream,reset-before-request"
                                  },
                                  "timeout": "0s"
                                }
                              }
                            ]
                          }
                        ]
                      },
                      "stat_prefix": "calls",
                      "stream_idle_timeout": "0s",
                      "upgrade_configs": [
                        {
                          "upgrade_type": "CONNECT"
                        }
                      ]
                    }
                  }
                ]
              }
            ],
            "internal_listener": {},
            "name": "calls"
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
  name: db-qonnect-relay-b
  namespace: shop
---
# clusters/c/shop/_services/deployment-db-qonnect-relay-b.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db-qonnect-relay-b
  namespace: shop
spec:
  selector:
    matchLabels:
      qonnect.io/proxy: db-qonnect-relay-b
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  template:
    metadata:
      annotations:
        qonnect.io/configuration: sha256:c47cc5a672f01c0fa6df36f2c58d27c69a2a99578df24c8340e1032efd59130a
      labels:
        qonnect.io/proxy: db-qonnect-relay-b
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
        - --component-log-level
        - filter:off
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
          name: db-qonnect-relay-b
        name: config
      - name: keys
        secret:
          secretName: db-qonnect-relay-b
---
# clusters/c/shop/_services/secret-db-qonnect-relay-b.yaml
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
  name: db-qonnect-relay-b
  namespace: shop
---
# clusters/c/shop/_services/service-db-qonnect-relay-b.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/managed-by: qonnect
    app.kubernetes.io/name: shop
    app.kubernetes.io/part-of: shop
    qonnect.io/application: shop
  name: db-qonnect-relay-b
  namespace: shop
spec:
  ports:
  - name: p0
    nodePort: 30000
    port: 21000
  selector:
    qonnect.io/proxy: db-qonnect-relay-b
  type: NodePort
