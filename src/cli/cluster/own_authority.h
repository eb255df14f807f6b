// TLS for a cluster on this machine without outside tools: an authority of its own signs a certificate for each node.
#pragma once

#include <vector>

#include "engine/runtime/real/certificates.h"
#include "front/command/cluster_folder.h"

namespace asterism {

/// How many names an operator can add to a certificate at a time.
inline constexpr size_t tls_names_max = 32;

/// The certificate that clients must trust.
std::string authority_path(const std::string& data);

/// Where the options ask for TLS, gives each node that has none a certificate and writes it into its settings. The
/// authority (ca.pem, and ca.key, which is a secret) lies in the cluster's folder and is made where it is missing.
/// A certificate that lacks one of `tls_names` is issued again, with its present names and these.
/// Errors: already_exists where such a node runs; not_found without the authority's key; invalid_argument; io.
Status turn_tls_on(const ClusterOptions& options, std::vector<NodeConfig>& nodes);

/// For a node that joins a cluster with TLS: a certificate of the cluster's own authority, in the node's folder.
/// It has the further names of the certificate of `sibling`, a node of this machine.
/// Errors: not_found where the cluster has certificates from elsewhere; io.
Status give_certificate(const std::string& data, const NodeConfig& sibling, NodeConfig& node);

/// Writes a new certificate, its key and the authority's certificate into the node's folder, and names them in its
/// settings. Beside `names`, the certificate has the node's address and names. Errors: invalid_argument, io.
Status certify(const Identity& authority, NodeConfig& node, std::vector<std::string> names);

/// Has node.pem name the node's address, if it does not. Errors: those of sign_for().
Status certify_new_address(const NodeConfig& node);

// A running node's view of the authority that signs nodes.

/// The certificates in the file that tls.nodes names; "" where there is none. Errors: those of read_file.
Result<std::string> read_authority(const NodeConfig& node);
/// Whether ca.key is in the node's folder or the one above it, which is the cluster's.
bool has_authority_key(const NodeConfig& node);
/// A certificate for the key of a request (certificates.h), where ca.key belongs to an authority of tls.nodes. Errors:
/// not_found, invalid_argument, io. Clients verify nodes by address, so `host_names` must hold none.
Result<std::string> sign_for(const NodeConfig& node, const std::string& request, const std::string& name,
                             const std::string& address, const std::vector<std::string>& host_names);

}  // namespace asterism
