using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Parses <c>source ADDR[:PORT[-PORT]] [usesrc …] [interface NAME]</c>, as a line of a backend (configuration manual
/// 4.2) and as an option of a server (5.2). The two report the same errors with different texts.
/// </summary>
internal static class SourceParser
{
    private const string Usage =
        "'source' expects <addr>[:<port>], and optionally 'usesrc' <addr>, and 'interface' <name>.";

    /// <summary>
    /// Parses the server option at index <paramref name="i"/>, and advances the index to the option's last word.
    /// </summary>
    public static SourceConfig OfServer(LoadingContext context, ref int i)
    {
        string text = context[++i];
        if (text.Length == 0)
        {
            throw new ConfigurationException(
                "'source' expects an address, and then perhaps usesrc ADDRESS and interface NAME.");
        }

        SourceConfig source;
        try
        {
            source = Address(context, text, range: true);
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException(
                e.IsInvalidAddress ? $"\n  'source {text}' : {e.Message}\n  \n." : $"'source {text}' : {e.Message}.");
        }

        while (context[i + 1] is "usesrc" or "interface")
        {
            string option = context[i + 1];
            try
            {
                source = More(context, source, ref i, "', 'clientip', or 'hdr_ip(name,#)' as argument.",
                    "'server' : missing interface name.");
            }
            catch (ConfigurationException e)
            {
                throw new ConfigurationException(
                    e.Message) { Also = $"config : error encountered while processing '{option}'." };
            }
        }

        return source;
    }

    /// <summary>Parses the current line of <paramref name="context"/>. Returns null after reporting an alert.</summary>
    public static SourceConfig? OfBackend(LoadingContext context)
    {
        if (context[1].Length == 0)
        {
            context.Alert(Usage);
            return null;
        }

        SourceConfig source;
        try
        {
            source = Address(context, context[1], range: false);
        }
        catch (ConfigurationException e)
        {
            context.Alert(e.BeginsWithAddress ? e.Message : $"'source {context[1]}' : {e.Message}");
            return null;
        }

        try
        {
            int i = 1;
            while (context[i + 1] is "usesrc" or "interface")
            {
                source = More(
                    context, source, ref i, "', or 'clientip' as argument.", "'source' : missing interface name.");
            }

            if (context[i + 1].Length == 0)
            {
                return source;
            }

            context.Alert("'source' only supports optional keywords 'interface' and 'usesrc'.");
        }
        catch (ConfigurationException e)
        {
            context.Alert(e.Message);
        }

        return null;
    }

    private static SourceConfig Address(LoadingContext context, string text, bool range)
    {
        var a = AddressParser.Parse(context, text, range, names: false, portNeeded: false, descriptors: false);
        return new SourceConfig(
            a.Address ?? throw new ConfigurationException($"the address '{text}' is not supported yet"),
            a.Port, a.LastPort);
    }

    private static SourceConfig More(
        LoadingContext context, SourceConfig source, ref int i, string kinds, string noInterface)
    {
        string a = context[i + 2];
        bool use = context[i + 1] == "usesrc";
        i += 2;
        if (a.Length == 0)
        {
            throw new ConfigurationException(use ? $"'usesrc' expects <addr>[:<port>], 'client{kinds}" : noInterface);
        }

        if (!use)
        {
            return source with { Interface = a };
        }

        if (a is "client" or "clientip")
        {
            return source with { Use = a == "client" ? UseSource.Client : UseSource.ClientIp };
        }

        if (a.StartsWith("hdr_ip(", StringComparison.Ordinal))
        {
            string[] parts = a["hdr_ip(".Length..].TrimEnd(')').Split(',', StringSplitOptions.TrimEntries);
            int occurrence = -1;
            if (a[^1] != ')' || parts is ["", ..] or { Length: > 2 }
                || (parts is [_, var number] && !int.TryParse(number, out occurrence))
                || SampleParser.Parse($"req.hdr_ip({parts[0]},{occurrence})", new(), out _) is not { } header)
            {
                throw new ConfigurationException($"'usesrc' expects hdr_ip(<name>[,<occurrence>]) but got '{a}'.");
            }

            if (occurrence == 0)
            {
                return source;
            }

            return source with { Use = UseSource.Header, Header = header };
        }

        try
        {
            var address = Address(context, a, range: false);
            return source with { Use = UseSource.Address, UseAddress = new IPEndPoint(address.Address, address.Port) };
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException($"'usesrc {a}' : {e.Message}");
        }
    }
}
