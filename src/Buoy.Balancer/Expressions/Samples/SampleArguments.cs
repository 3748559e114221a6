using System.Net;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>The type of an argument. Signatures use HAProxy's names for the types.</summary>
internal enum ArgumentType : byte
{
    Integer,
    Text,
    Ipv4,
    Ipv6,
    Mask4,
    Mask6,
    Backend,
    Frontend,
    Server,
    UserList,
    Table,
    Regex,
    FieldNumbers,
}

/// <summary>One argument of a fetch or converter. Its bytes are pinned, so that samples may point to them.</summary>
internal sealed unsafe class SampleArgument
{
    private readonly byte[] _bytes;

    public SampleArgument(ArgumentType type, string text)
    {
        Type = type;
        Text = text;
        _bytes = GC.AllocateUninitializedArray<byte>(Math.Max(1, text.Length), pinned: true);
        Length = ByteText.Bytes(text, _bytes);
    }

    public ArgumentType Type { get; }

    /// <summary>The text as written, without quotes and escapes.</summary>
    public string Text { get; }

    public int Length { get; }

    /// <summary>
    /// The value of <see cref="Index"/> in a defaults section. It means the proxy that has inherited the rule.
    /// </summary>
    public const int ThisProxy = -2;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

    /// <summary>Fixed address of the bytes.</summary>
    public byte* Data => (byte*)System.Runtime.CompilerServices.Unsafe.AsPointer(ref _bytes[0]);

    public long Integer { get; set; }

    /// <summary>The bytes of an address or mask argument.</summary>
    public byte[] Address { get; set; } = [];

    /// <summary>
    /// The index of the proxy or server that the argument names. It is -1 until the whole configuration is read.
    /// </summary>
    public int Index { get; set; } = -1;

    /// <summary>
    /// The object for a UserList, Table or Regex argument. It is known once the whole configuration is read.
    /// </summary>
    public object? Resolved { get; set; }
}

/// <summary>The arguments of one call of a fetch or converter.</summary>
internal sealed class SampleArguments(IReadOnlyList<SampleArgument> list)
{
    public static SampleArguments None { get; } = new([]);

    public int Count => list.Count;

    /// <summary>The argument at this index, or null if fewer were given.</summary>
    public SampleArgument? this[int index] => index < list.Count ? list[index] : null;

    /// <summary>
    /// What the <see cref="ArgumentCheck"/> built from the arguments, such as a parsed pattern, a table or a compiled
    /// regex.
    /// </summary>
    public object? Data { get; set; }

    public long Integer(int index, long otherwise)
    {
        if (index < list.Count && list[index].Text.Length > 0)
        {
            return list[index].Integer;
        }

        return otherwise;
    }
}

/// <summary>An argument that can only be looked up when all sections are read.</summary>
/// <param name="Position">The argument's position, counted from 1.</param>
internal sealed record PendingArgument(
    SampleArgument Argument, int Position, string Fetch, string? Converter, SampleContext Context);

/// <summary>
/// Where in the configuration an expression appears, for the checks and messages of <see cref="SampleParser"/>.
/// </summary>
internal sealed class SampleContext
{
    /// <summary>The places its fetches may be evaluated in; the caller checks them.</summary>
    public SamplePlaces Places { get; init; }

    /// <summary>
    /// The kind of expression for messages, such as "http-request expression" or "ACL expression".
    /// </summary>
    public string What { get; init; } = "expression";

    /// <summary>The section's name.</summary>
    public string Proxy { get; init; } = "";

    /// <summary>The defaults section that contains the expression, or null.</summary>
    public object? Defaults { get; init; }

    public SourcePlace Place { get; init; }

    /// <summary>Maps and lists of patterns of this configuration.</summary>
    public Expressions.Patterns.PatternStore Patterns { get; init; } = new();

    public AddedSamples? Added { get; init; }

    public FetchEntry? FindFetch(string name) =>
        SampleRegistry.FindFetch(name) ?? Added?.Fetches.GetValueOrDefault(name);

    public ConverterEntry? FindConverter(string name) =>
        SampleRegistry.FindConverter(name) ?? Added?.Converters.GetValueOrDefault(name);

    /// <summary>The arguments that the loader must still resolve after reading all sections.</summary>
    public List<PendingArgument> Pending { get; init; } = [];

    /// <summary>The ACLs of the section by name; null where there are none.</summary>
    public Func<string, Conditions.Acl?>? FindAcl { get; init; }
}

/// <summary>
/// An argument signature as HAProxy prints it, such as <c>([string,integer])</c> or <c>(integer,string[,integer])</c>.
/// </summary>
internal sealed class ArgumentSignature
{
    private ArgumentSignature(ArgumentType[] types, int required)
    {
        Types = types;
        Required = required;
    }

    public IReadOnlyList<ArgumentType> Types { get; }

    public int Required { get; }

    /// <summary>Reads a signature without its parentheses.</summary>
    public static ArgumentSignature Parse(string text)
    {
        int optional = text.IndexOf('[');
        string[] names = text.Replace("[", "").Replace("]", "").Split(',', StringSplitOptions.RemoveEmptyEntries);
        int required = optional < 0 ? names.Length
            : text[..optional].Split(',', StringSplitOptions.RemoveEmptyEntries).Length;
        return new ArgumentSignature([.. names.Select(Type)], required);
    }

    public static string Name(ArgumentType type) => type switch
    {
        ArgumentType.Integer => "integer",
        ArgumentType.Text => "string",
        ArgumentType.Ipv4 => "IPv4 address",
        ArgumentType.Ipv6 => "IPv6 address",
        ArgumentType.Mask4 => "IPv4 mask",
        ArgumentType.Mask6 => "IPv6 mask",
        ArgumentType.Backend => "backend",
        ArgumentType.Frontend => "frontend",
        ArgumentType.Server => "server",
        ArgumentType.UserList => "user list",
        ArgumentType.Table => "table",
        ArgumentType.Regex => "regex",
        _ => "Protocol buffers field number",
    };

    private static ArgumentType Type(string name)
    {
        foreach (var type in Enum.GetValues<ArgumentType>())
        {
            if (Name(type) == name)
            {
                return type;
            }
        }

        throw new InvalidOperationException($"unknown argument type '{name}'");
    }

    /// <summary>Reads an argument's value; false where the text is not of its type.</summary>
    public static bool Read(SampleArgument argument)
    {
        string text = argument.Text;
        switch (argument.Type)
        {
            case ArgumentType.Integer:
                long value = Units.Atol(text, out string rest);
                argument.Integer = value;
                return text.Length == 0 || (rest.Length == 0 && text[0] is not (' ' or '\t'));
            case ArgumentType.Ipv4 or ArgumentType.Ipv6:
                bool v4 = argument.Type == ArgumentType.Ipv4;
                if (!IPAddress.TryParse(text, out var ip)
                    || (ip.AddressFamily == System.Net.Sockets.AddressFamily.InterNetwork) != v4
                    || (v4 && text.Count(c => c == '.') != 3))
                {
                    return false;
                }

                argument.Address = ip.GetAddressBytes();
                return true;
            case ArgumentType.Mask4:
                return Mask(argument, 4);
            case ArgumentType.Mask6:
                return Mask(argument, 16);
            case ArgumentType.FieldNumbers:
                return text.Split('.').All(p => p.All(char.IsAsciiDigit));
            default:
                return true;
        }
    }

    private static bool Mask(SampleArgument argument, int bytes)
    {
        string text = argument.Text;
        if (IPAddress.TryParse(text, out var ip) && text.AsSpan().IndexOfAny('.', ':') >= 0
            && ip.GetAddressBytes().Length == bytes)
        {
            argument.Address = ip.GetAddressBytes();
            return true;
        }

        if (!int.TryParse(text, System.Globalization.NumberStyles.None, null, out int bits) || bits > bytes * 8)
        {
            return false;
        }

        argument.Address = new byte[bytes];
        for (int i = 0; i < bits; i++)
        {
            argument.Address[i / 8] |= (byte)(0x80 >> (i % 8));
        }

        return true;
    }
}
