/* The last 256 KiB of the 2 MiB of flash are left to the outbox: see OUTBOX in src/main.rs. */
MEMORY {
  BOOT2 : ORIGIN = 0x10000000, LENGTH = 0x100
  FLASH : ORIGIN = 0x10000100, LENGTH = 2048K - 256K - 0x100
  RAM   : ORIGIN = 0x20000000, LENGTH = 264K
}

ASSERT(ORIGIN(RAM) + LENGTH(RAM) - __sheap >= 96K, "the statics leave less than 96 KiB for the stack");
