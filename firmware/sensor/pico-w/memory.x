/* The last 256 KiB of the 2 MiB of flash are left to the outbox: see OUTBOX in src/main.rs. */
MEMORY {
  BOOT2 : ORIGIN = 0x10000000, LENGTH = 0x100
  FLASH : ORIGIN = 0x10000100, LENGTH = 2048K - 256K - 0x100
  RAM   : ORIGIN = 0x20000000, LENGTH = 264K
}

/* The multiplication of P-384 is larger than the flash cache of 16 KiB, so it runs several times faster from RAM. A call between
   RAM and flash needs a veneer, so the 64-bit multiplication moves too, along with its other frequent callers.
   cortex-m-rt copies this section at reset, together with .data. ../boards checks that the names still match. */
SECTIONS {
  .ram_text : ALIGN(4) {
    *(.text.*fiat_p384_mul*)
    *(.text.*p384*FieldElement*square*)
    *(.text.*p256*fe_mul*)
    *(.text.*num_bigint_dig*montgomery*)
    *(.text.*__aeabi_lmul*)
    . = ALIGN(4);
  } > RAM AT> FLASH
} INSERT AFTER .data;

ASSERT(ORIGIN(RAM) + LENGTH(RAM) - __sheap >= 96K, "the statics leave less than 96 KiB for the stack");
