using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>One state's compiled fetches and converters, by name and arguments.</summary>
internal sealed class LuaExpressions(LuaRuntime runtime)
{
    /// <summary>The cache is limited because arguments may come from clients.</summary>
    private const int MaxCached = 2048;
    private readonly Dictionary<string, SampleExpression> _cached = [], _maps = [];

    /// <summary>The scope for converters and process variables when there is no stream.</summary>
    public StreamScope Bare => field ??= new();

    /// <summary>
    /// Returns the fetch's or converter's keyword for a Lua method name, which has <c>_</c> for each dot, dash and
    /// plus.
    /// </summary>
    public string? NameOf(string method, bool isConverter)
    {
        var names = isConverter
            ? SampleRegistry.AllConverters.Select(static c => c.Name).Concat(runtime.Samples.Converters.Keys)
            : SampleRegistry.AllFetches.Select(static f => f.Name).Concat(runtime.Samples.Fetches.Keys);
        return names.FirstOrDefault(name => name.Replace('.', '_').Replace('-', '_').Replace('+', '_') == method);
    }

    /// <summary>
    /// Whether the Lua method name refers to a fetch or converter that HAProxy has and Buoy does not.
    /// </summary>
    public static bool IsMissing(string method, bool isConverter) => Spellings(method).Any(name =>
        isConverter ? UnsupportedSamples.HasConverter(name) : UnsupportedSamples.HasFetch(name));

    private static IEnumerable<string> Spellings(string method) =>
        Enumerable.Range(1, 3).Select(parts => string.Join('.', method.Split('_', parts)))
            .Append(method.Replace('_', '-'));

    /// <summary>
    /// Whether a parser error is due to a feature or library that Buoy does not have. HAProxy would report any other
    /// error too.
    /// </summary>
    private static bool IsBuoyLimitation(SampleContext context, string name, bool isConverter)
    {
        if (!isConverter)
        {
            return context.FindFetch(name) is null && UnsupportedSamples.HasFetch(name);
        }

        if (context.FindConverter(name) is not { } converter)
        {
            return UnsupportedSamples.HasConverter(name);
        }

        bool needsPcre = name == "regsub" || name.StartsWith("map_reg", StringComparison.Ordinal);
        return (converter.NeedsOpenSsl && Linux.PlatformCryptography.Problem is not null)
            || (needsPcre && Linux.Pcre2Pattern.Load() is not null);
    }

    /// <summary>Whether this fetch or converter refuses some arguments that HAProxy accepts from a script.</summary>
    private static bool IsStricter(string name) =>
        name is "ipv4" or "ipv6" or "fc_pp_tlv" or "url_param" or "urlp" or "urlp_val" or "rfc7239_field" or "bytes";

    /// <summary>
    /// Returns the expression for the name at stack index 1, with the arguments from index <c>first</c> on.
    /// </summary>
    public SampleExpression Find(LuaCall call, LuaStack s, int first, bool isConverter)
    {
        int count = s.Count, length = s.Bytes(1).Length + 2;
        while (count >= first && s.TypeOf(count) == LuaType.Nil)
        {
            count--;
        }

        for (int i = first; i <= count; i++)
        {
            length += Argument(s, i).Length + 2;
        }

        // The section is part of a fetch's key, because an omitted table or backend means that of the current section.
        var key = length <= 256 ? stackalloc char[length] : new char[length];
        int section = isConverter ? -2 : call.Scope!.CurrentProxy, at = Append(key, section, s.Bytes(1));
        for (int i = first; i <= count; i++)
        {
            at += Append(key[at..], -1, Argument(s, i));
        }

        if (_cached.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(key, out var known)
            || _maps.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(key, out known))
        {
            return known;
        }

        bool isMap = isConverter && s.Bytes(1).StartsWith("map"u8);
        if (isMap && !call.IsStartup)
        {
            throw new LuaException("Cannot load map at runtime");
        }

        if (_cached.Count == MaxCached)
        {
            _cached.Clear();
        }

        return (isMap ? _maps : _cached)[new(key)] = Compile(call, s, first..(count + 1), isConverter);
    }

    /// <summary>As in HAProxy, true is 1, and any other value that is no string or number is 0.</summary>
    private static ReadOnlySpan<byte> Argument(LuaStack s, int at) => s.TypeOf(at) switch
    {
        LuaType.String or LuaType.Number => s.Bytes(at),
        LuaType.Boolean when s.IsTrue(at) => "1"u8,
        _ => "0"u8,
    };

    /// <summary>Where an integer is expected, HAProxy takes 2.0 for 2, and a fraction for 0.</summary>
    private static string Quote(string text, ArgumentType? type)
    {
        if (type is ArgumentType.Integer or ArgumentType.Mask4 or ArgumentType.Mask6 && !long.TryParse(text, out _)
            && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number))
        {
            return (double.IsInteger(number) ? (long)number : 0).ToString(CultureInfo.InvariantCulture);
        }

        return $"\"{text.Replace("\\", "\\\\").Replace("\"", "\\\"")}\"";
    }

    private static int Append(Span<char> key, int mark, ReadOnlySpan<byte> text)
    {
        key[0] = (char)mark;
        key[1] = (char)(mark >> 16);
        return 2 + Encoding.Latin1.GetChars(text, key[2..]);
    }

    private SampleExpression Compile(LuaCall call, LuaStack s, Range arguments, bool isConverter)
    {
        var context = new SampleContext
        {
            Patterns = runtime.Patterns, Added = runtime.Samples, Place = runtime.Loading?.Place ?? new("Lua", 0),
        };
        var types = (isConverter ? context.FindConverter(s.Text(1))?.Arguments
            : context.FindFetch(s.Text(1))?.Arguments)?.Types ?? [];
        var quoted = Enumerable.Range(arguments.Start.Value, Math.Max(0, arguments.End.Value - arguments.Start.Value))
            .Select((at, i) => Quote(ByteText.Of(Argument(s, at)), i < types.Count ? types[i] : null));

        // A variable may have any type, so any converter may follow it.
        string text = $"{(isConverter ? "var(txn.input)," : "")}{s.Text(1)}({string.Join(',', quoted)})";
        var expression = SampleParser.Parse(text, context, out string error)
            ?? throw (IsBuoyLimitation(context, s.Text(1), isConverter) || IsStricter(s.Text(1))
                ? new LuaFaultException(error) : new LuaException(error));
        context.Pending.ForEach(pending => Resolve(pending.Argument, call.Scope!));
        return expression;
    }

    private static void Resolve(SampleArgument argument, SampleScope scope)
    {
        var config = scope.Config!;
        string own = config.Proxies[scope.CurrentProxy].Name, name = argument.Text.Length > 0 ? argument.Text : own;
        string[] server = name.Contains('/') ? name.Split('/', 2) : [own, name];
        argument.Resolved = argument.Type == ArgumentType.UserList
            ? config.UserLists.FirstOrDefault(u => u.Name == name) : null;
        argument.Index = argument.Type switch
        {
            ArgumentType.Frontend => config.FindProxy(ProxySide.Frontend, name)?.Index,
            ArgumentType.Backend => config.FindProxy(ProxySide.Backend, name)?.Index,
            ArgumentType.Server => config.FindProxy(ProxySide.Backend, server[0])
                ?.Servers.FirstOrDefault(s => s.Name == server[1])?.Index,
            ArgumentType.Table => IndexOfTable(scope, name),
            _ => argument.Resolved is null ? null : -1,
        } ?? throw new LuaException($"unable to find {ArgumentSignature.Name(argument.Type)} '{name}'");
    }

    private static int? IndexOfTable(SampleScope scope, string name)
    {
        int index = scope.State!.Tables.IndexOf(name);
        return index >= 0 ? index : null;
    }
}
