#include "cli/cluster/own_authority.h"

#include <algorithm>
#include <set>

#include "engine/runtime/real/certificates.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/machine.h"
#include "front/command/node_tls.h"
#include "front/http/url.h"

namespace asterism {
namespace {

std::string key_path(const std::string& data) { return data + "/ca.key"; }

Result<Identity> read_or_make_authority(const std::string& data, const std::string& cluster) {
  Identity authority;
  if (!file_exists(authority_path(data))) {
    authority = make_authority(cluster + " authority");
    // The key first: a certificate without it would be taken for whole.
    TRY_STATUS(write_file(key_path(data), authority.key));
    TRY_STATUS(write_file(authority_path(data), authority.certificate));
    return authority;
  }
  TRY(authority.certificate, read_file(authority_path(data)));
  TRY(authority.key, read_file(key_path(data)));
  return authority;
}

/// What every node's certificate names, and `more`. The node's name is listed because clients ignore the subject's name
/// once there are host names.
std::vector<std::string> names_to_certify(const std::string& name, const std::string& address,
                                          const std::vector<std::string>& more) {
  std::set<std::string> names(more.begin(), more.end());
  names.insert({address, name, "localhost"});
  return {names.begin(), names.end()};
}

Result<Identity> read_own_authority(const std::string& data, const NodeConfig& node) {
  if (!file_exists(authority_path(data)) || !file_exists(key_path(data)))
    return fail(ErrorCode::not_found, "no ca.pem and ca.key in {} to sign a certificate for {} with", data, node.name);
  return read_or_make_authority(data, node.cluster_name);
}

Status check_stopped_for_certificate(const NodeConfig& node) {
  if (!running_process(node)) return {};
  return fail(ErrorCode::already_exists, "{} is running: stop it first, so that it gets a certificate", node.name);
}

/// The names that the options ask for.
std::vector<std::string> requested_names(const ClusterOptions& options) {
  std::vector<std::string> names = options.tls_names;
  if (!options.advertise.empty()) names.push_back(options.advertise);
  return names;
}

Status add_certificate_names(const ClusterOptions& options, NodeConfig& node) {
  const bool is_from_elsewhere =
      node.tls.certificate != "node.pem" || node.tls.key != "node.key" || node.tls.nodes != "ca.pem";
  const std::vector<std::string> requested = is_from_elsewhere ? options.tls_names : requested_names(options);
  if (requested.empty()) return {};
  TRY(const std::string certificate, read_file(tls_file(node, node.tls.certificate)));
  std::vector<std::string> names = certificate_names(certificate);
  const auto is_named = [&](const std::string& name) { return std::ranges::count(names, name) > 0; };
  if (std::ranges::all_of(requested, is_named)) return {};
  if (is_from_elsewhere)
    return fail(ErrorCode::invalid_argument, "--tls-name cannot change the certificate of {}, which is from elsewhere",
                node.name);
  TRY_STATUS(check_stopped_for_certificate(node));
  TRY(const Identity authority, read_own_authority(options.data, node));
  names.insert(names.end(), requested.begin(), requested.end());
  return certify(authority, node, std::move(names));
}

}  // namespace

Status certify(const Identity& authority, NodeConfig& node, std::vector<std::string> names) {
  if (const std::string host = host_name(); is_host_name(host)) names.push_back(host);
  for (const auto& [port, face] : node.faces)
    if (is_host_name(face.advertised.host)) names.push_back(face.advertised.host);
  TRY(const Identity issued, issue_certificate(authority, node.name, names_to_certify(node.name, node.address, names)));
  node.tls.certificate = "node.pem";
  node.tls.key = "node.key";
  // It signs nothing but nodes.
  node.tls.nodes = "ca.pem";
  TRY_STATUS(make_folders(node.data_folder));
  TRY_STATUS(write_file(node.data_folder + "/" + node.tls.certificate, issued.certificate));
  TRY_STATUS(write_file(node.data_folder + "/" + node.tls.key, issued.key));
  return write_file(node.data_folder + "/" + node.tls.nodes, authority.certificate);
}

std::string authority_path(const std::string& data) { return data + "/ca.pem"; }

Status turn_tls_on(const ClusterOptions& options, std::vector<NodeConfig>& nodes) {
  if (options.tls_names.size() > tls_names_max)
    return fail(ErrorCode::invalid_argument, "--tls-name takes {} names at most", tls_names_max);
  for (NodeConfig& node : nodes) {
    if (node.tls.enabled()) {
      TRY_STATUS(add_certificate_names(options, node));
    } else if (options.tls) {
      TRY_STATUS(check_stopped_for_certificate(node));
      TRY(const Identity authority, read_or_make_authority(options.data, node.cluster_name));
      TRY_STATUS(certify(authority, node, requested_names(options)));
      TRY_STATUS(save_node_config(node));
    } else if (!options.tls_names.empty()) {
      return fail(ErrorCode::invalid_argument, "--tls-name needs --tls");
    }
  }
  return {};
}

Status give_certificate(const std::string& data, const NodeConfig& sibling, NodeConfig& node) {
  TRY(const Identity authority, read_own_authority(data, node));
  // A dead node may have lost its files.
  std::vector<std::string> names =
      certificate_names(read_file(tls_file(sibling, sibling.tls.certificate)).value_or(""));
  std::erase(names, sibling.name);
  std::erase(names, sibling.address);
  return certify(authority, node, std::move(names));
}

Result<std::string> read_authority(const NodeConfig& node) {
  if (node.tls.nodes.empty()) return std::string();
  return read_file(tls_file(node, node.tls.nodes));
}

static std::string authority_key_of(const NodeConfig& node) {
  for (const std::string& path : {key_path(node.data_folder + "/.."), key_path(node.data_folder)})
    if (file_exists(path)) return path;
  return {};
}

bool has_authority_key(const NodeConfig& node) { return !authority_key_of(node).empty(); }

Result<std::string> sign_for(const NodeConfig& node, const std::string& request, const std::string& name,
                             const std::string& address, const std::vector<std::string>& host_names) {
  // One more name is the machine's own.
  if (host_names.size() > tls_names_max + 1 || !std::ranges::all_of(host_names, is_host_name))
    return fail(ErrorCode::invalid_argument, "a machine that joins can add {} host names, and no IP address",
                tls_names_max);
  const std::string path = authority_key_of(node);
  if (path.empty()) return fail(ErrorCode::not_found, "{} does not have the authority's key, ca.key", node.name);
  TRY(const std::string key, read_file(path));
  TRY(const std::string authorities, read_authority(node));
  TRY(const auto certificates, read_certificates(authorities));
  Result<std::string> made = fail(ErrorCode::invalid_argument, "{} trusts no authority", node.name);
  for (const NamedCertificate& one : certificates) {
    made = sign_certificate_request({one.certificate, key}, request, name, names_to_certify(name, address, host_names));
    if (made) break;
  }
  return made;
}

Status certify_new_address(const NodeConfig& node) {
  if (node.tls.certificate != "node.pem" || node.tls.nodes.empty()) return {};
  const std::string path = tls_file(node, node.tls.certificate);
  std::vector<std::string> names = certificate_names(read_file(path).value_or(""));
  const auto is_own = [&](const std::string& name) { return is_same_ip_address(name, node.address); };
  // A certificate without any address was made for names alone.
  if (std::ranges::any_of(names, is_own) || std::ranges::all_of(names, is_host_name)) return {};
  std::erase_if(
      names, [&](const std::string& name) { return !is_host_name(name) || name == node.name || name == "localhost"; });
  TRY(const std::string key, read_file(tls_file(node, node.tls.key)));
  TRY(const std::string request, make_certificate_request(key, node.name));
  TRY(const std::string certificate, sign_for(node, request, node.name, node.address, names));
  return write_file(path, certificate);
}

}  // namespace asterism
