/* The board has 4 MiB of each. This is what a typical microcontroller with Ethernet offers. */
MEMORY {
  FLASH : ORIGIN = 0x00000000, LENGTH = 1024K
  RAM   : ORIGIN = 0x20000000, LENGTH = 256K
}
