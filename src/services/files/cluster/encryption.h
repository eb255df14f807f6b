// Encryption of contents at rest: AES-256 in counter mode, with a key of its own for each nonce.
//
// A nonce has 4 bytes that tell which key of the cluster was used, and 16 random ones. A key of the cluster is the HMAC
// of the random bytes that the names store, under the setting s3_encryption_secret or under the empty text.
#pragma once

#include "services/files/cluster/names_client.h"
#include "services/files/cluster/secret_marks.h"
#include "services/files/settings.h"

namespace asterism {

/// Pure.
class KeyStream {
 public:
  KeyStream(BytesView cluster_key, Bytes nonce);

  const Bytes& nonce() const { return nonce_; }
  /// Encrypts or decrypts bytes that lie at this offset of the stream. No offset may encrypt two different bytes.
  Bytes apply(uint64_t offset, BytesView bytes) const;

 private:
  Bytes nonce_, key_;
};

/// The step `keep_secret`.
inline constexpr FeatureLevel kept_secret_feature_level = 20;

/// Errors of all calls: those of NamesClient::take. Used by one core.
class ContentKeys {
 public:
  /// A node writes with a key for so long after it has asked the names, and then asks again. The names forget a key
  /// only when an operator gives their replicas up, and these must have been silent for longer than that.
  static constexpr Duration key_trusted_for = 500ms;

  /// Registers its RPC handler. Both must outlive it.
  ContentKeys(ServiceContext& context, NamesClient& names);

  /// The first call in a cluster creates its key. Errors: also unavailable where this node's secret is not the
  /// cluster's.
  Task<Result<KeyStream>> new_stream();
  /// Whether the cluster still has the key of a stream that began a while ago. Errors: those of new_stream().
  Task<Result<bool>> still_has_key(Bytes nonce);
  /// Errors: also corrupt where the bytes were encrypted under another secret than this node's.
  Task<Result<KeyStream>> find_stream(Bytes nonce);

  /// On the leader of the names: has them keep the mark of the secret as soon as all nodes agree on one.
  Task<void> tend();
  /// Whether encrypted objects need another secret than this node has. Creates no key.
  Task<Result<bool>> has_wrong_secret();
  /// For `status`: the nodes whose secrets differ. Creates no key.
  Task<Result<std::vector<Problem>>> find_problems();
  /// If all nodes agree on another secret than the one that is kept, they write with theirs from now on.
  Task<Status> accept_other_secret();

 private:
  struct Key {
    Bytes key{}, fingerprint{};
  };
  Key derive_key(std::string_view secret) const;
  const Key* find_key(BytesView nonce) const;
  Task<Result<Bytes>> load();
  Task<Status> choose_key_for_writes();
  bool may_keep_mark() const;
  Task<Result<SecretUse>> choose_secret(Bytes kept_mark);
  Task<SecretMarks> collect_marks(Bytes kept_mark);
  Task<Result<files::proto::Answer>> ask_for_secret();
  Task<Result<Bytes>> keep_mark(Bytes expected, Bytes wanted);

  ServiceContext& context_;
  NamesClient& names_;
  const std::string secret_{context_.settings.text(s3_encryption_secret)};
  const Bytes own_mark_ = mark_of_secret(secret_);
  Bytes stored_;  // the random bytes that the names had at the latest load(); empty before the first
  Key with_secret_, without_secret_;
  bool writes_with_secret_ = false;
  Instant trusted_until_;
  bool has_right_secret_ = false;  // has_wrong_secret() has found that since the start
};

}  // namespace asterism
