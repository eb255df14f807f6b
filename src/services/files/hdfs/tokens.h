// Tokens by which Hadoop's clients act for a role without knowing its password.
#pragma once

#include "engine/ports/clock.h"
#include "front/access/access.h"
#include "services/files/hdfs/types.pb.h"

namespace asterism::hdfs {

/// Nothing is stored: the password of a token follows from what is known of the role's own. So every node knows it, and
/// a role's new password ends all of its tokens.
class Tokens {
 public:
  static constexpr std::chrono::days lifetime{7};
  static constexpr std::chrono::hours block_lifetime{10};
  static constexpr size_t service_bytes_max = 1024;

  /// Both must outlive it.
  Tokens(const AccessState& access, const Clock& clock) : access_(access), clock_(clock) {}

  /// `service`: the address, "127.0.0.1:8020", for which clients find it among their tokens. Errors: unauthorized where
  /// the role cannot log in with a password; too_large.
  Result<proto::Token> issue(const std::string& role, const std::string& service) const;
  struct Holder {
    std::string role;
    Bytes password;
  };
  /// Whose token it is. Errors: unauthorized where it is malformed or over, or the role cannot log in.
  Result<Holder> holder_of(BytesView identifier) const;
  /// Whose token the text is that to_url() made of it. Errors: unauthorized.
  Result<std::string> role_of(std::string_view url_text) const;

  /// Any client with the block's token may read that block.
  void sign(const std::string& role, proto::LocatedBlock& located) const;
  bool allow(const proto::Token& token, const proto::Block& block) const;

 private:
  Result<Bytes> derive(const std::string& role, BytesView purpose, BytesView content) const;
  int64_t now_ms() const { return clock_.wall_now().us / 1000; }

  const AccessState& access_;
  const Clock& clock_;
};

// As Hadoop stores tokens in files and URLs.

void put_number(Bytes& out, int64_t value);
void put_text(Bytes& out, BytesView text);
void put_token(Bytes& out, const proto::Token& token);
/// For parameters of WebHDFS.
std::string to_url(const proto::Token& token);
/// Errors: unauthorized where the text is no token.
Result<Bytes> from_url(std::string_view text);

}  // namespace asterism::hdfs
