#include "engine/runtime/real/tls.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <list>

#include "engine/base/assert.h"
#include "engine/ports/tls_upgrade.h"
#include "engine/runtime/real/tls_stream.h"

namespace asterism {
namespace {

/// Of a connection that this side opens; the caller that waits for it may have gone long before.
constexpr Duration handshake_limit = 10s;

/// The reason on top of OpenSSL's error queue, which it empties.
std::string tls_reason() {
  const unsigned long code = ERR_peek_error();
  const char* reason = ERR_reason_error_string(code);
  ERR_clear_error();
  return reason ? reason : "no reason is known";
}

std::unexpected<Error> bad_file(const char* what, const std::string& path) {
  return fail(ErrorCode::invalid_argument, "TLS: the {} {} cannot be used: {}", what, path, tls_reason());
}

Result<SslContext> make_context(const TlsOptions& options, bool server) {
  ERR_clear_error();
  SslContext context(SSL_CTX_new(server ? TLS_server_method() : TLS_client_method()));
  ASSERT(context != nullptr);
  SSL_CTX* const raw = context.get();
  SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION);
  SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                               SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(raw, 0);
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(raw, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  ASSERT(SSL_CTX_set_cipher_list(raw, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1);
  // No group of finite fields: the small ones are weak, and the large ones let a stranger use up the core.
  ASSERT(SSL_CTX_set1_groups_list(raw, "X25519:P-256:P-384") == 1);
  if (!options.certificate.empty()) {
    if (SSL_CTX_use_certificate_chain_file(raw, options.certificate.c_str()) != 1)
      return bad_file("certificate", options.certificate);
    if (SSL_CTX_use_PrivateKey_file(raw, options.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(raw) != 1)
      return bad_file("key", options.key);
  }
  if (!options.authorities.empty()) {
    if (SSL_CTX_load_verify_file(raw, options.authorities.c_str()) != 1)
      return bad_file("file of authorities", options.authorities);
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(raw), X509_V_FLAG_PARTIAL_CHAIN);
    if (server) SSL_CTX_set_client_CA_list(raw, SSL_load_client_CA_file(options.authorities.c_str()));
  }
  if (options.system_authorities && SSL_CTX_set_default_verify_paths(raw) != 1)
    return fail(ErrorCode::invalid_argument, "TLS: the authorities of this machine cannot be read: {}", tls_reason());
  int verify = SSL_VERIFY_NONE;
  if (server ? options.clients != TlsOptions::Clients::off : options.check_certificate) verify |= SSL_VERIFY_PEER;
  if (options.clients == TlsOptions::Clients::required) verify |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(raw, verify, nullptr);
  return context;
}

/// Its certificate must be for this host; a name it also hears, because it may have several. False where no certificate
/// can be.
bool expect_host(SSL* ssl, const std::string& host) {
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) == 1) return true;
  ERR_clear_error();
  return SSL_set1_host(ssl, host.c_str()) == 1 && SSL_set_tlsext_host_name(ssl, host.c_str()) == 1;
}

struct Contexts {
  SslContext client;
  SslContext server;  // null without a certificate
};

std::unexpected<Error> bad_certificate(const TlsOptions& options, const char* why) {
  return fail(ErrorCode::invalid_argument, "TLS: the certificate {} cannot be used: {}", options.certificate, why);
}

/// Whether the context's certificate and those of its chain allow the use, an X509_PURPOSE.
bool allows(SSL_CTX* context, int purpose) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  X509* const own = SSL_CTX_get0_certificate(context);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    X509* const issuer = sk_X509_value(chain, i);
    if (X509_check_ca(issuer) != 0 && X509_check_purpose(issuer, purpose, /*ca=*/1) <= 0) return false;
  }
  return X509_check_purpose(own, purpose, /*ca=*/0) > 0;
}

Result<Contexts> make_contexts(const TlsOptions& options) {
  Contexts contexts;
  if (!options.certificate.empty()) {
    TRY(contexts.server, make_context(options, true));
    SSL_CTX* const server = contexts.server.get();
    if (options.is_mutual && !(allows(server, X509_PURPOSE_SSL_SERVER) && allows(server, X509_PURPOSE_SSL_CLIENT)))
      return bad_certificate(options,
                             "nodes show it to one another, so its extended key usage needs serverAuth and clientAuth");
  }
  TRY(contexts.client, make_context(options, false));
  return contexts;
}

/// Refuses a certificate that its peers would refuse.
Status check_renewed(SSL_CTX* server, const TlsOptions& options) {
  const X509* certificate = SSL_CTX_get0_certificate(server);
  if (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0) return bad_certificate(options, "it has expired");
  if (!allows(server, X509_PURPOSE_SSL_SERVER)) return bad_certificate(options, "its key usage excludes servers");
  if (!options.is_mutual) return {};
  const bool is_signed =
      SSL_CTX_build_cert_chain(server, SSL_BUILD_CHAIN_FLAG_UNTRUSTED | SSL_BUILD_CHAIN_FLAG_NO_ROOT) == 1;
  ERR_clear_error();
  if (!is_signed) return bad_certificate(options, "the nodes' authority has not signed it, or it is not valid yet");
  return {};
}

class TlsNetwork final : public Network, public TlsUpgrade {
 public:
  TlsNetwork(Network& inner, Executor& executor, TlsOptions options, Contexts contexts)
      : inner_(inner),
        executor_(executor),
        options_(std::move(options)),
        contexts_(std::make_shared<Contexts>(std::move(contexts))) {}
  ~TlsNetwork() override { *alive_ = false; }

  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    if (options_.certificate.empty())
      return fail(ErrorCode::invalid_argument, "TLS: listening on {} needs a certificate", address.to_string());
    TRY(auto listener, inner_.listen(address));
    return wrap_listener(std::move(listener), [contexts = contexts_, &executor = executor_](auto stream) {
      return std::make_unique<TlsStream>(std::move(stream), SslPtr(SSL_new(contexts->server.get())), executor, true);
    });
  }

  Status reload() {
    TRY(Contexts renewed, make_contexts(options_));
    if (renewed.server != nullptr) TRY_STATUS(check_renewed(renewed.server.get(), options_));
    *contexts_ = std::move(renewed);
    return {};
  }

  Result<std::unique_ptr<Stream>> start_tls(std::unique_ptr<Stream> accepted) override {
    if (contexts_->server == nullptr) return fail(ErrorCode::unsupported, "TLS: a server needs a certificate");
    return std::make_unique<TlsStream>(std::move(accepted), SslPtr(SSL_new(contexts_->server.get())), executor_, true);
  }

  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    inner_.connect(address, [this, alive = alive_, address, done = std::move(done)](auto stream) mutable {
      if (!*alive) return;
      if (!stream) return done(std::move(stream));
      SslPtr ssl(SSL_new(contexts_->client.get()));
      if (options_.check_address && !expect_host(ssl.get(), address.host))
        return done(fail(ErrorCode::invalid_argument, "TLS: '{}' is no name of a server", address.host));
      auto made = std::make_unique<TlsStream>(std::move(*stream), std::move(ssl), executor_, false);
      TlsStream& handshaking = *made;
      const auto place = handshaking_.emplace(handshaking_.end(), std::move(made), executor_);
      place->limit.arm(executor_.now() + handshake_limit, [&handshaking] { handshaking.close(); });
      handshaking.handshake([this, place, done = std::move(done)](Status status) mutable {
        std::unique_ptr<TlsStream> ready = std::move(place->stream);
        handshaking_.erase(place);
        if (!status) return done(std::unexpected(std::move(status).error()));
        done(std::move(ready));
      });
    });
  }

 private:
  Network& inner_;
  Executor& executor_;
  TlsOptions options_;
  std::shared_ptr<Contexts> contexts_;  // listeners share them
  struct Handshake {
    Handshake(std::unique_ptr<TlsStream> of, Executor& executor) : stream(std::move(of)), limit(executor) {}
    std::unique_ptr<TlsStream> stream;
    Timer limit;
  };
  std::list<Handshake> handshaking_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

Result<std::unique_ptr<Network>> make_tls_network(Network& network, Executor& executor, const TlsOptions& options) {
  if (options.clients != TlsOptions::Clients::off && options.authorities.empty())
    return fail(ErrorCode::invalid_argument, "TLS: certificates of clients need a file of authorities (ca)");
  if (options.certificate.empty() != options.key.empty())
    return fail(ErrorCode::invalid_argument, "TLS: certificate and key belong together");
  TRY(Contexts contexts, make_contexts(options));
  return std::make_unique<TlsNetwork>(network, executor, options, std::move(contexts));
}

Status reload_tls(Network& tls) { return dynamic_cast<TlsNetwork&>(tls).reload(); }

}  // namespace asterism
