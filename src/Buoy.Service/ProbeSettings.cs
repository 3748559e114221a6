using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Service;

/// <summary>
/// Reads and writes the probes of <c>buoy probe</c> in a CIB. Each is stored as a set of cluster properties, which
/// Pacemaker keeps but ignores.
/// </summary>
public sealed class ProbeSettings
{
    public const int MaxProbes = 50, MaxTimeout = 60, MaxLength = 2000;
    private const string IdPrefix = "buoy-probe-", NamePrefix = "probe-";

    private static readonly string[] Names =
        ["url", "address", "status", "text", "ca", "cert", "timeout", "insecure", "local", "any-issuer"];

    private readonly OrderedDictionary<string, Probe> _valid = [];
    private readonly OrderedDictionary<string, string> _errors = [];

    public ProbeSettings(XElement cib)
    {
        foreach (var set in cib.Elements("configuration").Elements("crm_config").Elements().Where(IsProbe))
        {
            string id = set.Id!;
            try
            {
                Add(id, Read(set));
            }
            catch (FormatException e)
            {
                _errors[id] = e.Message;
            }
        }
    }

    /// <summary>The valid probes, by the id of their property set.</summary>
    public IReadOnlyDictionary<string, Probe> Valid => _valid;

    /// <summary>The error message of each invalid property set, by its id. Such sets come from manual edits.</summary>
    public IReadOnlyDictionary<string, string> Errors => _errors;

    public static bool IsProbe(XElement set) =>
        set.Id?.StartsWith(IdPrefix, StringComparison.Ordinal) == true;

    /// <summary>Stores a probe, replacing any with the same URL and address.</summary>
    public static void Put(XElement cib, Probe probe)
    {
        Remove(cib, other => (other.Url, other.Address) == (probe.Url, probe.Address));

        // The id is a hash. With sequential ids, probes added on the two sides of a partition would merge into one.
        byte[] digest = SHA256.HashData(Encoding.UTF8.GetBytes($"{probe.Address} {probe.Url}"));
        string id = IdPrefix + Convert.ToHexStringLower(digest[..4]);
        string? insecure = probe.IsInsecure ? "true" : null;
        string? local = probe.IsLocal ? "true" : null;
        string? anyIssuer = probe.TrustsAnyIssuer ? "true" : null;
        string?[] values =
        [
            probe.Url, probe.Address, probe.Status?.ToString(CultureInfo.InvariantCulture), probe.Text, probe.Ca,
            probe.Cert, $"{probe.Timeout}", insecure, local, anyIssuer,
        ];
        var pairs = from pair in Names.Zip(values)
                    where pair.Second is not null
                    select new XElement("nvpair", new XAttribute("id", $"{id}-{NamePrefix}{pair.First}"),
                        new XAttribute("name", NamePrefix + pair.First), new XAttribute("value", pair.Second));
        RemoveSet(cib, id);
        Section(cib).Add(new XElement("cluster_property_set", new XAttribute("id", id), pairs));
    }

    public static void Remove(XElement cib, Func<Probe, bool> isMeant)
    {
        foreach (var (id, _) in new ProbeSettings(cib).Valid.Where(entry => isMeant(entry.Value)))
        {
            RemoveSet(cib, id);
        }
    }

    /// <summary>A URL without a host gets the floating IP. Throws <see cref="FormatException"/>.</summary>
    public static Uri ParseUrl(string text, string address)
    {
        string host = address.Contains(':') ? $"[{address}]" : address;
        string whole = text.Split("://", 2) is [var scheme, [':' or '/', ..] rest] ? $"{scheme}://{host}{rest}" : text;
        if (!Uri.TryCreate(whole, UriKind.Absolute, out var url) || !HasKnownForm(url))
        {
            throw new FormatException(
                $"the URL is '{Probe.NameOf(text)}', expected https://NAME/PATH, http://NAME/PATH or tcp://:PORT");
        }

        if (url.UserInfo != "")
        {
            throw new FormatException("the URL has a user or a password, which the "
                + "status and the metrics would show; choose a page without a login, or expect its --status 401");
        }

        return url;

        static bool HasKnownForm(Uri url) =>
            url is { Port: > 0 } and ({ Scheme: "http" or "https" } or { Scheme: "tcp", PathAndQuery: "/" });
    }

    /// <summary>Returns the canonical form in which a URL is stored.</summary>
    public static string NormalUrl(string text, string address)
    {
        var url = ParseUrl(text, address);
        return url.GetLeftPart(url.Scheme == "tcp" ? UriPartial.Authority : UriPartial.Query);
    }

    /// <summary>Returns the probe in canonical form. Throws <see cref="FormatException"/> if it is invalid.</summary>
    public static Probe Validate(Probe probe)
    {
        Require(IPAddress.IsValid(probe.Address), $"the address is '{probe.Address}', expected a floating IP");
        probe = probe with { Url = NormalUrl(probe.Url, probe.Address), Address = $"{IPAddress.Parse(probe.Address)}" };
        Require(probe.Timeout is > 0 and <= MaxTimeout, $"the timeout is {probe.Timeout}, expected 1 to {MaxTimeout}");
        Require(probe.Status is null or (>= 200 and < 600), $"the status is {probe.Status}, expected 200 to 599");
        Require(!probe.OnlyConnects || probe is { Status: null, Text: null },
            "a probe with tcp:// only connects, so it can expect no status and no text");
        bool hasTlsOption = probe is not { Ca: null, Cert: null, IsInsecure: false, TrustsAnyIssuer: false };
        Require(!hasTlsOption || probe.Url.StartsWith("https:", StringComparison.Ordinal),
            "--ca, --cert, --any-issuer and --insecure need a URL with https://");
        Require(probe.Ca is null || !probe.IsInsecure, "--insecure would ignore --ca, so give only one of them");
        Require(!probe.TrustsAnyIssuer || probe is { Ca: null, IsInsecure: false },
            "--any-issuer excludes --ca and --insecure");
        (string, string?)[] texts = [("URL", probe.Url), ("text", probe.Text), ("CA", probe.Ca), ("cert", probe.Cert)];
        foreach (var (name, value) in texts)
        {
            bool isOneLine = value is null || (value.Length is > 0 and <= MaxLength && !value.Any(char.IsControl));
            Require(isOneLine, $"the {name} must be one line of 1 to {MaxLength} characters");
        }

        return probe;
    }

    /// <summary>Parses a property set. Throws <see cref="FormatException"/> if it is invalid.</summary>
    private static Probe Read(XElement set)
    {
        Dictionary<string, string> values = [];
        foreach (var pair in set.Elements("nvpair"))
        {
            string name = pair.NameAttribute ?? "";
            Require(Names.Any(known => NamePrefix + known == name), $"the attribute '{name}' is unknown");
            values[name[NamePrefix.Length..]] = pair.ValueAttribute ?? "";
        }

        return Validate(new(Value("url") ?? "", Value("address") ?? "", Number("timeout") ?? Probe.DefaultTimeout)
        {
            Status = Number("status"), Text = Value("text"), Ca = Value("ca"), Cert = Value("cert"),
            IsInsecure = Flag("insecure"), IsLocal = Flag("local"), TrustsAnyIssuer = Flag("any-issuer"),
        });

        string? Value(string name) => values.GetValueOrDefault(name);

        bool Flag(string name)
        {
            if (!bool.TryParse(Value(name) ?? "false", out bool isSet))
            {
                throw new FormatException($"{NamePrefix}{name} is '{Value(name)}', expected true or false");
            }

            return isSet;
        }

        int? Number(string name) => Value(name) switch
        {
            null => null,
            var text when int.TryParse(text, CultureInfo.InvariantCulture, out int number) => number,
            var text => throw new FormatException($"{NamePrefix}{name} is '{text}', expected a number"),
        };
    }

    private static XElement Section(XElement cib) => cib.Element("configuration")!.Element("crm_config")!;

    private static void RemoveSet(XElement cib, string id) =>
        Section(cib).Elements().Where(set => set.Id == id).Remove();

    private static void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            throw new FormatException(otherwise);
        }
    }

    private void Add(string id, Probe probe)
    {
        Require(_valid.Count < MaxProbes, $"a cluster has at most {MaxProbes} probes");
        Require(!_valid.Values.Any(other => (other.Url, other.Address) == (probe.Url, probe.Address)),
            "another probe has the same URL and address");
        _valid[id] = probe;
    }
}
