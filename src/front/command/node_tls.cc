#include "front/command/node_tls.h"

#include "engine/runtime/real/named_network.h"
#include "engine/runtime/real/tls.h"
#include "front/command/cluster_folder.h"
#include "front/command/server.h"

namespace asterism {

std::string tls_file(const NodeConfig& config, const std::string& name) {
  return name.empty() || name.starts_with('/') ? name : config.data_folder + "/" + name;
}

namespace {

TlsOptions options_of(const NodeConfig& config) {
  TlsOptions options;
  options.certificate = tls_file(config, config.tls.certificate);
  options.key = tls_file(config, config.tls.key);
  options.authorities = tls_file(config, config.tls.ca);
  if (config.tls.client == "optional") options.clients = TlsOptions::Clients::optional;
  if (config.tls.client == "required") options.clients = TlsOptions::Clients::required;
  return options;
}

/// TLS over a network that it owns.
class OwningTlsNetwork final : public Network {
 public:
  OwningTlsNetwork(std::unique_ptr<Network> plain, std::unique_ptr<Network> tls)
      : plain_(std::move(plain)), tls_(std::move(tls)) {}
  Result<std::unique_ptr<Listener>> listen(const Address& address) override { return tls_->listen(address); }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    tls_->connect(address, std::move(done));
  }

 private:
  std::unique_ptr<Network> plain_, tls_;
};

}  // namespace

Result<std::unique_ptr<Network>> named_tls(RealCore& core, const TlsOptions& options) {
  std::unique_ptr<Network> plain = make_named_network(core);
  TRY(auto tls, make_tls_network(*plain, core.executor(), options));
  return std::make_unique<OwningTlsNetwork>(std::move(plain), std::move(tls));
}

Result<std::unique_ptr<Network>> listening_tls(RealCore& core, Network& network, const NodeConfig& config) {
  if (!config.tls.enabled()) return std::unique_ptr<Network>();
  return make_tls_network(network, core.executor(), options_of(config));
}

Result<std::unique_ptr<Network>> nodes_tls(RealCore& core, const NodeConfig& config) {
  if (config.tls.nodes.empty()) return std::unique_ptr<Network>();
  TlsOptions options = options_of(config);
  options.authorities = tls_file(config, config.tls.nodes);
  options.clients = TlsOptions::Clients::required;
  options.is_mutual = true;
  // The authority signs nothing but nodes, and a node keeps its certificate when it moves.
  options.check_address = false;
  return make_tls_network(core.network(), core.executor(), options);
}

Result<std::unique_ptr<Network>> asking_tls(RealCore& core, const NodeConfig& config) {
  if (is_remote(config)) return server_network(core);
  if (!config.tls.enabled()) return std::unique_ptr<Network>();
  TlsOptions options = options_of(config);
  // A command also connects to the other nodes, such as the leaders of partitions.
  options.authorities = config.tls.nodes.empty() ? options.certificate : tls_file(config, config.tls.nodes);
  options.clients = TlsOptions::Clients::off;
  options.check_address = false;
  return named_tls(core, options);
}

std::string http_url(const NodeConfig& config) {
  const bool has_tls = is_remote(config) ? server_has_tls() : config.tls.enabled();
  return (has_tls ? "https://" : "http://") + Address{config.address, config.http_port}.to_string();
}

Result<std::unique_ptr<Network>> outside_tls(RealCore& core, Network& network) {
  TlsOptions options;
  options.system_authorities = true;
  return make_tls_network(network, core.executor(), options);
}

}  // namespace asterism
