# Runs the example on workerd, with its data in ./data. docs/runtimes.md has the commands.
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = .worker),
    (name = "data", disk = (path = "data", writable = true)),
    # The worker makes no requests.
    (name = "internet", network = (allow = [])),
  ],
  sockets = [(name = "http", address = "127.0.0.1:8787", http = (), service = "main")],
);

const worker :Workerd.Worker = (
  modules = [(name = "worker.js", esModule = embed "worker.js")],
  compatibilityDate = "2026-12-01",
  durableObjectNamespaces = [(className = "Shop", uniqueKey = "shops", enableSql = true)],
  durableObjectStorage = (localDisk = "data"),
  bindings = [(name = "SHOPS", durableObjectNamespace = "Shop"), (name = "SECRET", fromEnvironment = "SECRET")],
);
