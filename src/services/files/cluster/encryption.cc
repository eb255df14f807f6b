#include "services/files/cluster/encryption.h"

#include <openssl/evp.h>

#include <ranges>

#include "engine/base/digest.h"
#include "front/service/node_data.h"
#include "front/service/secret_random.h"
#include "services/files/cluster/piece_network.h"

namespace asterism {

namespace {

constexpr size_t cipher_block_bytes = 16, stored_key_bytes = 32, key_fingerprint_bytes = 4, random_nonce_bytes = 16;

void run_cipher(EVP_CIPHER_CTX* cipher, BytesView in, Bytes& out) {
  int written = 0;
  out.resize(in.size());
  const int done = EVP_CipherUpdate(cipher, reinterpret_cast<unsigned char*>(out.data()), &written, octets(in),
                                    static_cast<int>(in.size()));
  ASSERT(done == 1 && static_cast<size_t>(written) == in.size());
}

}  // namespace

KeyStream::KeyStream(BytesView cluster_key, Bytes nonce)
    : nonce_(std::move(nonce)), key_(hmac_sha256(cluster_key, nonce_)) {}

Bytes KeyStream::apply(uint64_t offset, BytesView bytes) const {
  Bytes counter(cipher_block_bytes - sizeof(uint64_t), '\0');
  ByteWriter(counter).u64_be(offset / cipher_block_bytes);
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> cipher(EVP_CIPHER_CTX_new(),
                                                                               EVP_CIPHER_CTX_free);
  const int begun =
      EVP_CipherInit_ex(cipher.get(), EVP_aes_256_ctr(), nullptr, octets(key_), octets(counter), /*enc=*/1);
  ASSERT(begun == 1);
  Bytes out;
  run_cipher(cipher.get(), Bytes(offset % cipher_block_bytes, '\0'), out);  // skips the beginning of the first block
  run_cipher(cipher.get(), bytes, out);
  return out;
}

ContentKeys::ContentKeys(ServiceContext& context, NamesClient& names) : context_(context), names_(names) {
  context.member.rpc.handle(rpc_method::secret_mark,
                            [this](const RpcRequest&) { return finished<Result<Bytes>>(Bytes(own_mark_)); });
}

// Keys.

ContentKeys::Key ContentKeys::derive_key(std::string_view secret) const {
  const Bytes key = hmac_sha256(secret, stored_);
  return {.key = key, .fingerprint = sha256(key).substr(0, key_fingerprint_bytes)};
}

/// What was encrypted before the secret was set stays readable.
const ContentKeys::Key* ContentKeys::find_key(BytesView nonce) const {
  for (const Key* key : {&with_secret_, &without_secret_})
    if (!stored_.empty() && nonce.starts_with(key->fingerprint)) return key;
  return nullptr;
}

/// Gets the random bytes from the names, and yields the mark that they keep. Names that have lost their bytes get the
/// ones that this node remembers, so that objects which have outlived them stay readable.
Task<Result<Bytes>> ContentKeys::load() {
  files::proto::Step step;
  step.set_keep_key(stored_.empty() ? SecretRandom(context_).bytes(stored_key_bytes) : stored_);
  CO_TRY(const files::proto::Answer answer, co_await names_.take(administrator, std::move(step)));
  stored_ = answer.small();
  with_secret_ = derive_key(secret_);
  without_secret_ = derive_key("");
  co_return answer.secret_mark();
}

Task<Status> ContentKeys::choose_key_for_writes() {
  const Instant asked_at = context_.executor.now();
  if (asked_at < trusted_until_) co_return Status();
  if (!stored_.empty() && context_.defects.has(defect::trust_remembered_key)) co_return Status();
  CO_TRY(Bytes kept_mark, co_await load());
  CO_TRY(const SecretUse use, co_await choose_secret(std::move(kept_mark)));
  const std::string name = context_.member.cluster.machine_name(context_.self);
  if (use == SecretUse::wrong)
    co_return fail(ErrorCode::unavailable, "{} encrypts nothing: its s3_encryption_secret is not the cluster's", name);
  if (use == SecretUse::unknown)
    co_return fail(ErrorCode::unavailable, "{} cannot compare its s3_encryption_secret with enough nodes yet", name);
  writes_with_secret_ = use == SecretUse::own;
  trusted_until_ = asked_at + key_trusted_for;
  co_return Status();
}

Task<Result<KeyStream>> ContentKeys::new_stream() {
  CO_TRY_STATUS(co_await choose_key_for_writes());
  const Key& key = writes_with_secret_ ? with_secret_ : without_secret_;
  co_return KeyStream(key.key, key.fingerprint + SecretRandom(context_).bytes(random_nonce_bytes));
}

Task<Result<bool>> ContentKeys::still_has_key(Bytes nonce) {
  CO_TRY_STATUS(co_await choose_key_for_writes());
  co_return find_key(nonce) != nullptr;
}

Task<Result<KeyStream>> ContentKeys::find_stream(Bytes nonce) {
  // The names may have got other bytes since this node has asked them.
  if (find_key(nonce) == nullptr) CO_TRY_STATUS(co_await load());
  if (const Key* key = find_key(nonce)) co_return KeyStream(key->key, std::move(nonce));
  co_return fail(ErrorCode::corrupt, "the object was encrypted under another s3_encryption_secret than this node has");
}

// The secret.

bool ContentKeys::may_keep_mark() const {
  return names_.exists() && context_.member.cluster.level() >= kept_secret_feature_level;
}

Task<SecretMarks> ContentKeys::collect_marks(Bytes kept_mark) {
  constexpr Duration mark_patience = 500ms;
  Member& member = context_.member;
  SecretMarks marks{.kept = std::move(kept_mark), .own = own_mark_, .members = member.cluster.nodes().size()};
  const std::vector<NodeId> asked = member.nodes_up();
  const auto answers = co_await member.rpc.call_all(asked, rpc_method::secret_mark, {}, mark_patience);
  for (size_t i = 0; i < asked.size(); ++i)
    if (answers[i]) marks.answered[asked[i]] = *answers[i];
  co_return marks;
}

/// Yields the mark that the names keep afterwards.
Task<Result<Bytes>> ContentKeys::keep_mark(Bytes expected, Bytes wanted) {
  files::proto::Step step;
  step.mutable_keep_secret()->set_expected(std::move(expected));
  step.mutable_keep_secret()->set_wanted(std::move(wanted));
  CO_TRY(const files::proto::Answer answer, co_await names_.take(administrator, std::move(step)));
  co_return answer.secret_mark();
}

Task<Result<SecretUse>> ContentKeys::choose_secret(Bytes kept_mark) {
  SecretMarks marks{.kept = std::move(kept_mark), .own = own_mark_};
  if (!marks.kept.empty() || secret_.empty()) co_return marks.use();
  marks = co_await collect_marks("");
  if (marks.use() == SecretUse::own && may_keep_mark()) {
    CO_TRY(marks.kept, co_await keep_mark("", own_mark_));
  }
  co_return marks.use();
}

/// Objects that were encrypted below kept_secret_feature_level need the secret too, so this waits for no write.
Task<void> ContentKeys::tend() {
  const NamesMachine* machine = names_.led();
  if (machine == nullptr || secret_.empty() || !may_keep_mark()) co_return;
  const auto known = machine->describe_secret();
  if (known && known->has_key() && known->secret_mark().empty())
    (void)co_await choose_secret("");  // the next call tries again
}

Task<Result<files::proto::Answer>> ContentKeys::ask_for_secret() {
  if (!may_keep_mark()) co_return files::proto::Answer();
  files::proto::Question question;
  question.set_secret(true);
  co_return co_await names_.ask(administrator, std::move(question));
}

Task<Result<bool>> ContentKeys::has_wrong_secret() {
  if (has_right_secret_ || !may_keep_mark()) co_return false;
  CO_TRY(const files::proto::Answer known, co_await ask_for_secret());
  has_right_secret_ = SecretMarks{.kept = known.secret_mark(), .own = own_mark_}.is_right(own_mark_);
  co_return !has_right_secret_;
}

Task<Result<std::vector<Problem>>> ContentKeys::find_problems() {
  CO_TRY(const files::proto::Answer known, co_await ask_for_secret());
  if (!known.has_key() && secret_.empty()) co_return std::vector<Problem>();
  const SecretMarks marks = co_await collect_marks(known.secret_mark());
  const ClusterState& cluster = context_.member.cluster;
  std::set<std::string> machines;
  for (const NodeId node : marks.deviating()) machines.insert(cluster.machine_name(node));
  if (machines.empty()) co_return std::vector<Problem>();
  if (marks.kept.empty())
    co_return std::vector<Problem>{
        {.service = {},
         .what = fmt::format("s3_encryption_secret is not in use yet, because that of {} differs from that of {}: give "
                             "all nodes the same one",
                             fmt::join(machines, ", "), cluster.machine_name(context_.self))}};
  co_return std::vector<Problem>{
      {.service = {},
       .what = fmt::format("encrypted objects cannot be read or written at {}, whose s3_encryption_secret is not the "
                           "cluster's: correct node.toml and restart. If that secret is gone for good, give all nodes "
                           "the same new one, and run asterism verify --accept-losses",
                           fmt::join(machines, ", ")),
       .lost = true}};
}

Task<Status> ContentKeys::accept_other_secret() {
  CO_TRY(const files::proto::Answer known, co_await ask_for_secret());
  const SecretMarks marks = co_await collect_marks(known.secret_mark());
  if (marks.is_right(own_mark_) || !marks.is_unanimous()) co_return Status();
  context_.log.warning("an operator accepts the loss of the objects that need the former s3_encryption_secret");
  CO_TRY_STATUS(co_await keep_mark(marks.kept, secret_.empty() ? "" : own_mark_));
  co_return Status();
}

}  // namespace asterism
