#include "cli/backup/backup_key.h"

#include <openssl/evp.h>

#include <climits>
#include <memory>

#include "engine/base/assert.h"
#include "engine/base/digest.h"

namespace asterism {
namespace {

constexpr size_t backup_key_id_bytes = 8;

/// ChaCha20-Poly1305 (RFC 8439) for one file. The nonce is zero, since each file has a key of its own.
class FileCipher {
 public:
  enum class Direction : uint8_t { decrypt = 0, encrypt = 1 };

  FileCipher(Direction direction, BytesView key, BytesView associated) {
    const unsigned char nonce[12] = {};
    const int begun = EVP_CipherInit_ex(context_.get(), EVP_chacha20_poly1305(), nullptr, octets(key), nonce,
                                        static_cast<int>(direction));
    ASSERT(begun == 1);
    apply(associated, nullptr);
  }

  /// `to` has room for as many bytes.
  void apply(BytesView from, char* to) {
    ASSERT(from.size() <= INT_MAX);
    if (from.empty()) return;
    int size = 0;
    const int applied = EVP_CipherUpdate(context_.get(), reinterpret_cast<unsigned char*>(to), &size, octets(from),
                                         static_cast<int>(from.size()));
    ASSERT(applied == 1);
  }

  void write_tag(char* to) {
    const bool written =
        finish() && EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, BackupKey::tag_bytes, to) == 1;
    ASSERT(written);
  }

  bool has_tag(Bytes tag) {
    return EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, BackupKey::tag_bytes, tag.data()) == 1 &&
           finish();
  }

 private:
  bool finish() {
    unsigned char rest[EVP_MAX_BLOCK_LENGTH];
    int size = 0;
    return EVP_CipherFinal_ex(context_.get(), rest, &size) == 1;
  }

  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> context_{EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
};

}  // namespace

Result<BackupKey> BackupKey::parse(std::string_view text) {
  const std::string_view digits = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  Bytes key;
  if (!from_hex(digits, key) || key.size() != key_bytes)
    return fail(ErrorCode::invalid_argument, "a key is 64 hexadecimal digits, as openssl rand -hex 32 prints them");
  return BackupKey(std::move(key));
}

Bytes BackupKey::derive(std::string_view purpose, BytesView input) const {
  return hmac_sha256(hmac_sha256(key_, purpose), input);
}

std::string BackupKey::id() const { return to_hex(derive("id", "").substr(0, backup_key_id_bytes)); }

std::string BackupKey::chunk_name(std::string_view hash) const { return to_hex(derive("name", hash)); }

Bytes BackupKey::seal(std::string_view file, BytesView plain, BytesView salt) const {
  ASSERT(salt.size() == salt_bytes);
  Bytes sealed(salt);
  sealed.resize(plain.size() + overhead_bytes);
  FileCipher cipher(FileCipher::Direction::encrypt, derive("seal", salt), file);
  cipher.apply(plain, sealed.data() + salt_bytes);
  cipher.write_tag(sealed.data() + salt_bytes + plain.size());
  return sealed;
}

Result<Bytes> BackupKey::open(std::string_view file, BytesView sealed) const {
  if (sealed.size() < overhead_bytes) return fail(ErrorCode::corrupt, "its bytes are too few");
  Bytes plain(sealed.size() - overhead_bytes, '\0');
  FileCipher cipher(FileCipher::Direction::decrypt, derive("seal", sealed.substr(0, salt_bytes)), file);
  cipher.apply(sealed.substr(salt_bytes, plain.size()), plain.data());
  if (!cipher.has_tag(Bytes(sealed.substr(salt_bytes + plain.size()))))
    return fail(ErrorCode::corrupt, "its bytes are not those that were encrypted");
  return plain;
}

}  // namespace asterism
