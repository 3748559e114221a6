using System.Buffers.Binary;
using System.Text;

namespace Buoy.Splice;

/// <summary>
/// Reads BPF programs from the compiler's object file (ELF, elf(5)): their instructions, and the places where they
/// refer to a map. So neither a compiler nor a library is needed at run time.
/// </summary>
public sealed class BpfObject
{
    private const int HeaderBytes = 64, SectionBytes = 64, SymbolBytes = 24, RelocationBytes = 16, InstructionBytes = 8;
    private const uint SymbolTable = 2, Relocations = 9;
    private readonly byte[] _file;
    private readonly List<Section> _sections = [];

    /// <summary>
    /// Parses an object file. Throws <see cref="FormatException"/> if it is not a 64-bit little-endian ELF file.
    /// </summary>
    public BpfObject(byte[] file)
    {
        _file = file;
        if (file.Length < HeaderBytes || BinaryPrimitives.ReadUInt32BigEndian(file) != 0x7F454C46 || file[4] != 2
            || file[5] != 1)
        {
            throw new FormatException("not a 64-bit little-endian ELF file");
        }

        int table = (int)U64(0x28), count = U16(0x3C), names = U16(0x3E);
        for (int i = 0; i < count; i++)
        {
            int at = table + (i * SectionBytes);
            _sections.Add(new Section(
                (int)U32(at), U32(at + 4), (int)U64(at + 0x18), (int)U64(at + 0x20), (int)U32(at + 0x28),
                    (int)U32(at + 0x2C), ""));
        }

        for (int i = 0; i < count; i++)
        {
            _sections[i] = _sections[i] with { Name = Text(_sections[names].Offset + _sections[i].NameAt) };
        }
    }

    /// <summary>The license that the programs declare.</summary>
    public string License => Text(Find("license").Offset);

    /// <summary>
    /// Returns the program in a section, with the descriptor of each map that it refers to filled in. Throws
    /// <see cref="FormatException"/>.
    /// </summary>
    public byte[] Program(string section, Func<string, int> descriptorOf)
    {
        var code = Find(section);
        byte[] program = _file.AsSpan(code.Offset, code.Size).ToArray();
        int index = _sections.IndexOf(code);
        foreach (var r in _sections.Where(s => s.Kind == Relocations && s.Info == index))
        {
            for (int at = r.Offset; at < r.Offset + r.Size; at += RelocationBytes)
            {
                int instruction = (int)U64(at), symbol = (int)(U64(at + 8) >> 32);
                // This is a 64-bit load, which takes two instructions. Source register 1 marks its value as the
                // descriptor of a map.
                program[instruction + 1] = (byte)((program[instruction + 1] & 0x0F) | 0x10);
                BinaryPrimitives.WriteInt32LittleEndian(program.AsSpan(instruction + 4),
                    descriptorOf(SymbolName(r.Link, symbol)));
                BinaryPrimitives.WriteInt32LittleEndian(program.AsSpan(instruction + InstructionBytes + 4), 0);
            }
        }

        return program;
    }

    private string SymbolName(int table, int symbol)
    {
        var symbols = _sections[table];
        if (symbols.Kind != SymbolTable)
        {
            throw new FormatException("a relocation without a table of symbols");
        }

        return Text(_sections[symbols.Link].Offset + (int)U32(symbols.Offset + (symbol * SymbolBytes)));
    }

    private Section Find(string name) =>
        _sections.Find(s => s.Name == name) ?? throw new FormatException($"no section {name}");

    private string Text(int at) => Encoding.ASCII.GetString(_file, at, Array.IndexOf(_file, (byte)0, at) - at);

    private ushort U16(int at) => BinaryPrimitives.ReadUInt16LittleEndian(_file.AsSpan(at));

    private uint U32(int at) => BinaryPrimitives.ReadUInt32LittleEndian(_file.AsSpan(at));

    private ulong U64(int at) => BinaryPrimitives.ReadUInt64LittleEndian(_file.AsSpan(at));

    private sealed record Section(int NameAt, uint Kind, int Offset, int Size, int Link, int Info, string Name);
}
