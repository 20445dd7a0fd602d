// The declarations of the messages, below them on the page.

/** The declaration of a message in Kafka's schema JSON. Each field is a line. */
class Schema {
  /** `text` is the element with the JSON. Bytes that are not a message have none. */
  constructor(text) {
    this.declaration = text ? JSON.parse(text.textContent) : {};
    this.lines = (text?.textContent.split('\n') ?? []).map((line) => {
      const [before, name, after = ''] = line.split(/(?<="name": )("\w+")/);
      return element(
        'span',
        { style: `--indent: ${line.search(/\S/) + 4}` },
        before,
        name ? element('b', {}, name) : '',
        `${after}\n`,
      );
    });
    text?.replaceChildren(...this.lines);
    let line = 0;
    const number = (fields = []) => {
      for (const field of fields) {
        field.line = ++line;
        number(field.fields);
      }
    };
    number(this.declaration.fields);
    number(this.declaration.commonStructs);
  }

  /** The declaration of the last name of a path. Not every row has one. */
  find(names) {
    let { fields } = this.declaration;
    let field;
    for (const name of names) {
      field = fields?.find((candidate) => candidate.name === name);
      const common =
        field && this.declaration.commonStructs?.find((struct) => struct.name === field.type.replace('[]', ''));
      if (field) fields = field.fields ?? common?.fields;
    }
    return field;
  }

  facts(names) {
    const field = this.find(names);
    if (!field) return '';
    const { versions, nullableVersions, tag, default: value } = field;
    const facts = [
      `versions ${versions}`,
      nullableVersions && `nullable ${nullableVersions}`,
      tag !== undefined && `tag ${tag}`,
      value && `default ${value}`,
    ];
    return facts.filter(Boolean).join(' · ');
  }

  light(names) {
    this.lit?.classList.remove('lit');
    this.lit = this.lines[this.find(names)?.line];
    this.lit?.classList.add('lit');
  }
}
