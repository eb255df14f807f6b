// TLS over any network: streams that encrypt what passes through them. OpenSSL, TLS 1.2 and 1.3, forward secrecy only.
#pragma once

#include <memory>
#include <string>

#include "engine/ports/network.h"
#include "engine/runtime/executor.h"

namespace asterism {

struct TlsOptions {
  /// PEM files. A listener needs certificate (with its chain) and key; without them the network only connects, and has
  /// no certificate of its own.
  std::string certificate, key;
  /// PEM file: the authorities that may sign the peer's certificate. A certificate in the file is trusted too.
  std::string authorities;
  /// Trusts this machine's authorities too (on Debian: the package ca-certificates).
  bool system_authorities = false;
  /// Whether a listener asks for client certificates. Anything but `off` needs authorities.
  enum class Clients : uint8_t { off, optional, required };
  Clients clients = Clients::off;
  /// For servers that this network dials: whether the certificate must name the address, or the name where `network`
  /// takes one.
  bool check_address = true;
  /// False: the peer's certificate is not verified. Only for fetching data that is verified in another way.
  bool check_certificate = true;
  /// The network's own certificate is shown to peers both as a server's and as a client's, so it must allow both uses.
  bool is_mutual = false;
};

/// Wraps a network, which must outlive the result, as must the executor. Files are read now.
/// Errors: invalid_argument naming the file.
///
/// A listener accepts at once; the handshake is made by reading, so that a peer that never makes one holds only its own
/// connection. Non-TLS input ends that connection, after an alert. connect() completes after the handshake; errors:
/// also unauthorized where the certificate is not to be trusted. There is no renegotiation, compression or resumption.
/// Handshakes run on the core, and cost it less with keys on P-256 than with RSA.
Result<std::unique_ptr<Network>> make_tls_network(Network& network, Executor& executor, const TlsOptions& options);

/// Has a network from make_tls_network() read its files again, for the connections that follow. Errors:
/// invalid_argument naming the file, also for a certificate that has expired or is not for servers, and with
/// `is_mutual` for one that its authorities have not signed. The network then goes on with what it had.
Status reload_tls(Network& tls);

}  // namespace asterism
