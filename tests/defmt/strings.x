/* Like defmt.x, but it keeps the host's default layout. Index 0 is reserved. */
SECTIONS {
  .defmt 0 (INFO) : {
    . = 1;
    KEEP(*(.defmt.end .defmt.end.*));
    *(.defmt.*);
  }
} INSERT AFTER .comment;
