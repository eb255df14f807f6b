// Encryption of contents at rest: AES-256 in counter mode, with a separate key for each nonce.
//
// A nonce has 4 bytes that identify the cluster key that was used, and 16 random bytes. A cluster key is the HMAC of
// the random bytes that the namespace stores, under the setting s3_encryption_secret or under the empty text.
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

/// The feature level that brings the command `keep_secret`.
inline constexpr FeatureLevel kept_secret_feature_level = 20;

/// Errors of all calls: those of NamesClient::take. Used by one core.
class ContentKeys {
 public:
  /// A node writes with a key for this long after it has asked the namespace, and then asks again. The namespace
  /// forgets a key only when an operator gives up its replicas, which must have been silent for longer than this.
  static constexpr Duration key_trusted_for = 500ms;

  /// Registers its RPC handler. Both arguments must outlive this object.
  ContentKeys(ServiceContext& context, NamesClient& names);

  /// Returns a stream with a new nonce. The first call in a cluster creates the cluster key. Errors: also unavailable
  /// if this node's secret is not the cluster's.
  Task<Result<KeyStream>> new_stream();
  /// Whether the cluster still has the key of a stream that began a while ago. Errors: those of new_stream().
  Task<Result<bool>> still_has_key(Bytes nonce);
  /// Returns the nonce's stream. Errors: also corrupt if the bytes were encrypted under a secret other than this
  /// node's.
  Task<Result<KeyStream>> find_stream(Bytes nonce);

  /// Stores the secret's mark in the namespace once all nodes agree on one secret. Runs on the namespace's leader.
  Task<void> tend();
  /// Whether encrypted objects need another secret than this node has. Creates no key.
  Task<Result<bool>> has_wrong_secret();
  /// Reports the nodes whose secrets differ, for `status`. Creates no key.
  Task<Result<std::vector<Problem>>> find_problems();
  /// Replaces the stored secret's mark if all nodes agree on another secret, which they then write with.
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
  Bytes stored_;  // the namespace's random bytes at the latest load(); empty before the first
  Key with_secret_, without_secret_;
  bool writes_with_secret_ = false;
  Instant trusted_until_;
  bool has_right_secret_ = false;  // has_wrong_secret() has found the secret right since the start
};

}  // namespace asterism
