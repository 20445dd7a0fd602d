# shellcheck shell=bash
# The targets that the gateway is cross-compiled for, with Debian's compilers and C libraries.

# select_target TARGET: gives Cargo the target's linker, and sets `emulator` to the command that runs its programs.
select_target() {
  local toolchain key=${1//-/_}
  case $1 in
  aarch64-unknown-linux-gnu) toolchain=aarch64-linux-gnu emulator=(qemu-aarch64 -cpu cortex-a53) ;;
  armv7-unknown-linux-gnueabihf) toolchain=arm-linux-gnueabihf emulator=(qemu-arm -cpu cortex-a7) ;;
  *) fail "unknown target '$1': use aarch64-unknown-linux-gnu or armv7-unknown-linux-gnueabihf" ;;
  esac
  command -v "$toolchain-gcc" >/dev/null || fail "$1 needs the package gcc-$toolchain"
  command -v "${emulator[0]}" >/dev/null || fail "$1 needs the package qemu-user"
  emulator+=(-L "/usr/$toolchain")
  export "CARGO_TARGET_${key^^}_LINKER=$toolchain-gcc"
}
