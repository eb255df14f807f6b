#include "services/files/s3/checksums.h"

#include <isa-l/crc.h>
#include <openssl/evp.h>
#include <xxhash.h>

#include <array>

#include "engine/base/ascii.h"
#include "engine/base/assert.h"
#include "engine/base/hash.h"

namespace asterism::s3 {

namespace {

// In the order of the enum.
constexpr ChecksumNames checksum_names[] = {
    {ChecksumKind::crc32, "CRC32", "x-amz-checksum-crc32", "ChecksumCRC32"},
    {ChecksumKind::crc32c, "CRC32C", "x-amz-checksum-crc32c", "ChecksumCRC32C"},
    {ChecksumKind::crc64nvme, "CRC64NVME", "x-amz-checksum-crc64nvme", "ChecksumCRC64NVME"},
    {ChecksumKind::sha1, "SHA1", "x-amz-checksum-sha1", "ChecksumSHA1"},
    {ChecksumKind::sha256, "SHA256", "x-amz-checksum-sha256", "ChecksumSHA256"},
    {ChecksumKind::sha512, "SHA512", "x-amz-checksum-sha512", "ChecksumSHA512"},
    {ChecksumKind::md5, "MD5", "x-amz-checksum-md5", "ChecksumMD5"},
    {ChecksumKind::xxhash64, "XXHASH64", "x-amz-checksum-xxhash64", "ChecksumXXHASH64"},
    {ChecksumKind::xxhash3, "XXHASH3", "x-amz-checksum-xxhash3", "ChecksumXXHASH3"},
    {ChecksumKind::xxhash128, "XXHASH128", "x-amz-checksum-xxhash128", "ChecksumXXHASH128"}};

/// With its bits reflected: the highest one stands for 1.
uint64_t polynomial_of(ChecksumKind kind) {
  return kind == ChecksumKind::crc32 ? 0xedb88320 : kind == ChecksumKind::crc32c ? 0x82f63b78 : 0x9a6c9329ac4bc9b5;
}

size_t crc_bytes(ChecksumKind kind) { return kind == ChecksumKind::crc64nvme ? 8 : 4; }

Bytes big_endian_bytes(uint64_t number, size_t size = sizeof(uint64_t)) {
  return big_endian_of<uint64_t>(number).substr(sizeof number - size);
}

uint64_t big_endian_number(BytesView bytes) {
  uint64_t number = 0;
  for (const char c : bytes) number = number << 8 | static_cast<uint8_t>(c);
  return number;
}

/// Debian's ISA-L lacks this polynomial. Table n has the effect of a byte that n others follow.
uint64_t crc64nvme(BytesView bytes, uint64_t before) {
  static const auto tables = [] {
    std::array<std::array<uint64_t, 256>, 8> made{};
    for (uint64_t byte = 0; byte < 256; ++byte) {
      uint64_t crc = byte;
      for (auto& table : made) {
        for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ (crc & 1) * polynomial_of(ChecksumKind::crc64nvme);
        table[byte] = crc;
      }
    }
    return made;
  }();
  uint64_t crc = ~before;
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    const uint64_t word = crc ^ load_little_endian<uint64_t>(bytes.data());
    crc = 0;
    for (size_t i = 0; i < 8; ++i) crc ^= tables[7 - i][word >> (8 * i) & 0xff];
  }
  for (const char c : bytes) crc = crc >> 8 ^ tables[0][(crc ^ static_cast<uint8_t>(c)) & 0xff];
  return ~crc;
}

/// Null for the kinds that OpenSSL does not have. Fetched once, as in engine/base/digest.cc.
const EVP_MD* openssl_digest(ChecksumKind kind) {
  static const std::array<const EVP_MD*, std::size(checksum_names) + 1> digests = [] {
    std::array<const EVP_MD*, std::size(checksum_names) + 1> fetched{};
    for (const ChecksumKind each : {ChecksumKind::sha1, ChecksumKind::sha256, ChecksumKind::sha512, ChecksumKind::md5})
      fetched[static_cast<size_t>(each)] = EVP_MD_fetch(nullptr, names_of(each).name.data(), nullptr);
    return fetched;
  }();
  return digests[static_cast<size_t>(kind)];
}

}  // namespace

std::span<const ChecksumNames> all_checksums() { return checksum_names; }

const ChecksumNames& names_of(ChecksumKind kind) { return checksum_names[static_cast<size_t>(kind) - 1]; }

std::optional<ChecksumKind> find_checksum(std::string_view name) {
  for (const ChecksumNames& each : checksum_names)
    if (equals_folded(name, each.name) || equals_folded(name, each.header)) return each.kind;
  return std::nullopt;
}

bool is_crc(ChecksumKind kind) { return kind <= ChecksumKind::crc64nvme; }

/// One of them is set.
struct Checksum::State {
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> digest{nullptr, EVP_MD_CTX_free};
  std::unique_ptr<XXH64_state_t, decltype(&XXH64_freeState)> xxh64{nullptr, XXH64_freeState};
  std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> xxh3{nullptr, XXH3_freeState};
};

Checksum::Checksum(ChecksumKind kind) : kind_(kind) {
  if (is_crc(kind)) return;
  state_ = std::make_unique<State>();
  if (const EVP_MD* digest = openssl_digest(kind)) {
    state_->digest.reset(EVP_MD_CTX_new());
    ASSERT(EVP_DigestInit_ex(state_->digest.get(), digest, nullptr) == 1);
  } else if (kind == ChecksumKind::xxhash64) {
    state_->xxh64.reset(XXH64_createState());
    XXH64_reset(state_->xxh64.get(), 0);
  } else {
    state_->xxh3.reset(XXH3_createState());
    XXH3_64bits_reset(state_->xxh3.get());  // both widths share all but their last step
  }
}

Checksum::Checksum(Checksum&&) noexcept = default;
Checksum::~Checksum() = default;

void Checksum::add(BytesView bytes) {
  if (kind_ == ChecksumKind::crc32)
    crc_ = crc32_gzip_refl(static_cast<uint32_t>(crc_), octets(bytes), bytes.size());
  else if (kind_ == ChecksumKind::crc32c)
    crc_ = crc32c(bytes, static_cast<uint32_t>(crc_));
  else if (kind_ == ChecksumKind::crc64nvme)
    crc_ = crc64nvme(bytes, crc_);
  else if (state_->digest)
    ASSERT(EVP_DigestUpdate(state_->digest.get(), octets(bytes), bytes.size()) == 1);
  else if (state_->xxh64)
    XXH64_update(state_->xxh64.get(), octets(bytes), bytes.size());
  else
    XXH3_64bits_update(state_->xxh3.get(), octets(bytes), bytes.size());
}

Bytes Checksum::finish() {
  if (is_crc(kind_)) return big_endian_bytes(crc_, crc_bytes(kind_));
  if (state_->xxh64) return big_endian_bytes(XXH64_digest(state_->xxh64.get()));
  if (kind_ == ChecksumKind::xxhash3) return big_endian_bytes(XXH3_64bits_digest(state_->xxh3.get()));
  if (kind_ == ChecksumKind::xxhash128) {
    const XXH128_hash_t hash = XXH3_128bits_digest(state_->xxh3.get());
    return big_endian_bytes(hash.high64) + big_endian_bytes(hash.low64);
  }
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned digest_bytes = 0;
  ASSERT(EVP_DigestFinal_ex(state_->digest.get(), digest, &digest_bytes) == 1);
  return {reinterpret_cast<const char*>(digest), digest_bytes};
}

/// The first CRC is multiplied by x to the power of the second run's bits, modulo the polynomial.
Bytes join_crcs(ChecksumKind kind, BytesView first, BytesView second, uint64_t second_bytes) {
  ASSERT(is_crc(kind));
  const uint64_t polynomial = polynomial_of(kind), one = uint64_t{1} << (8 * crc_bytes(kind) - 1);
  const auto times = [&](uint64_t a, uint64_t b) {
    uint64_t product = 0;
    for (uint64_t bit = one; bit != 0; bit >>= 1) {
      if ((a & bit) != 0) product ^= b;
      b = b >> 1 ^ (b & 1) * polynomial;
    }
    return product;
  };
  uint64_t crc = big_endian_number(first);
  for (uint64_t power = one >> 8; second_bytes != 0; second_bytes >>= 1, power = times(power, power))
    if ((second_bytes & 1) != 0) crc = times(crc, power);
  return big_endian_bytes(crc ^ big_endian_number(second), crc_bytes(kind));
}

}  // namespace asterism::s3
