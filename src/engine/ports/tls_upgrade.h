// Port: TLS on a connection that began in plain text, as in PostgreSQL's protocol.
#pragma once

#include "engine/ports/network.h"

namespace asterism {

/// Begins the message of every error that TLS itself causes on a stream, such as a refused certificate.
inline constexpr std::string_view tls_error_prefix = "TLS: ";

/// A Network with TLS implements it too, and so does whatever wraps such a network.
class TlsUpgrade {
 public:
  /// Makes an accepted stream, on which no operation is under way, the server's end of a TLS connection. The handshake
  /// is made by reading. Errors: unsupported, without a certificate; the stream is closed then.
  virtual Result<std::unique_ptr<Stream>> start_tls(std::unique_ptr<Stream> accepted) = 0;

 protected:
  ~TlsUpgrade() = default;
};

/// With the certificate and options of `network`, on a stream that another network has accepted.
inline Result<std::unique_ptr<Stream>> start_tls(Network& network, std::unique_ptr<Stream> accepted) {
  auto* upgrade = dynamic_cast<TlsUpgrade*>(&network);
  if (upgrade == nullptr) return fail(ErrorCode::unsupported, "this network has no TLS");
  return upgrade->start_tls(std::move(accepted));
}

}  // namespace asterism
