# cmake -DIN=FILES -DOUT=SOURCE -P embed.cmake: writes the source that defines library_chunks() of chunks.h.
set(chunks "")
foreach(file IN LISTS IN)
  file(READ ${file} text)
  cmake_path(GET file STEM name)
  string(APPEND chunks "{\"=${name}\", R\"lua(${text})lua\"},\n")
endforeach()
file(WRITE ${OUT} "#include \"services/applications/lua/chunks.h\"
namespace asterism::applications::lua {
std::span<const Chunk> library_chunks() {
static constexpr Chunk chunks[] = {${chunks}};
return chunks;
}
}
")
