using System.Buffers.Text;
using Buoy.Balancer.Language;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Acme;

/// <summary>Parses an acme section.</summary>
internal sealed class AcmeParser(ParseContext context, string name)
{
    private static readonly string[] Curves = ["P-256", "P-384", "P-521"];
    private AcmeConfig _section = new()
    {
        Name = name, Directory = new Uri("https://acme-v02.api.letsencrypt.org/directory"),
        AccountKey = context.FilePath(name + ".account.key"),
    };

    private string? _keyId;
    private byte[]? _macKey;
    private string _macAlgorithm = "HS256";

    public string Name => name;

    public SourcePlace Place { get; } = context.Place;

    public AcmeConfig Build()
    {
        bool hasKeyId = _keyId is not null;
        bool hasMacKey = _macKey is not null;
        if (hasKeyId != hasMacKey)
        {
            context.Add(Severity.Alert,
                $"config : [{Place}] : acme section '{name}' needs both 'eab-key-id' and 'eab-mac-key', or neither.");
        }

        if (_keyId is null || _macKey is null)
        {
            return _section;
        }

        return _section with { External = new ExternalAccount(_keyId, _macKey, _macAlgorithm) };
    }

    public void Parse()
    {
        string k = context.Keyword, a = context[1];
        if (a.Length == 0)
        {
            context.Alert($"'{k}' in 'acme' section expects an argument.");
            return;
        }

        if (!context.AtMost(1))
        {
            return;
        }

        switch (k)
        {
            case "directory" when Uri.TryCreate(a, UriKind.Absolute, out var url) && url.Scheme is "http" or "https":
                _section = _section with { Directory = url };
                break;
            case "directory":
                context.Alert($"'directory' expects the address of an ACME directory but got '{a}'.");
                break;
            case "account-key":
                _section = _section with { AccountKey = context.FilePath(a) };
                break;
            case "contact":
                _section = _section with { Contact = a };
                break;
            case "map":
                _section = _section with { Map = a };
                break;
            case "challenge" when a.Equals("http-01", StringComparison.OrdinalIgnoreCase):
                break;
            case "challenge":
                context.Alert($"'challenge' : only 'HTTP-01' is supported, not '{a}'.");
                break;
            case "keytype" when a is "RSA" or "ECDSA":
                _section = _section with { UsesRsa = a == "RSA" };
                break;
            case "keytype":
                context.Alert($"'keytype' expects 'RSA' or 'ECDSA' but got '{a}'.");
                break;
            case "bits":
                ParseBits(a);
                break;
            case "curves" when Curves.Contains(a):
                _section = _section with { Curve = a };
                break;
            case "curves" when a is "prime256v1" or "secp256r1" or "secp384r1" or "secp521r1":
                _section = _section with { Curve = $"P-{a[^5..^2]}" };
                break;
            case "curves":
                context.Alert($"'curves' expects {string.Join(", ", Curves)} but got '{a}'.");
                break;
            case "reuse-key" when a is "on" or "off":
                _section = _section with { ReusesKey = a == "on" };
                break;
            case "reuse-key":
                context.Alert($"'reuse-key' expects 'on' or 'off' but got '{a}'.");
                break;
            case "profile":
                _section = _section with { Profile = a };
                break;
            case "eab-key-id":
                _keyId = Credential();
                break;
            case "eab-mac-key":
                _macKey = MacKey();
                break;
            case "eab-mac-alg" when a is "HS256" or "HS384" or "HS512":
                _macAlgorithm = a;
                break;
            case "eab-mac-alg":
                context.Alert($"'eab-mac-alg' expects HS256, HS384 or HS512 but got '{a}'.");
                break;
            case "challenge-ready" or "dns-delay" or "dns-timeout":
                context.NotSupported(k);
                break;
            case "provider-name" or "acme-vars":
                context.Alert($"'{k}' is for challenges by DNS, and only 'HTTP-01' is supported.");
                break;
            default:
                context.Alert($"unknown keyword '{k}' in 'acme' section");
                break;
        }
    }

    private void ParseBits(string text)
    {
        int bits = context.Number(text);
        if (bits is >= 1024 and <= 16384)
        {
            _section = _section with { Bits = bits };
        }
        else
        {
            context.Alert($"'bits' expects a number from 1024 to 16384 but got '{text}'.");
        }
    }

    /// <summary>
    /// Reads the MAC key in base64url. Plain base64 is accepted too, because some CAs issue the key in that form.
    /// </summary>
    private byte[]? MacKey()
    {
        string? text = Credential()?.Replace('+', '-').Replace('/', '_').TrimEnd('=');
        if (text is not null && !Base64Url.IsValid(text))
        {
            context.Alert($"'eab-mac-key' expects a key in base64url in the file '{context[1]}'.");
            return null;
        }

        return text is null ? null : Base64Url.DecodeFromChars(text);
    }

    /// <summary>
    /// Returns the content of the file that the line names, or null if the file was emptied after use or is unreadable.
    /// </summary>
    private string? Credential()
    {
        try
        {
            if (InputFile.ReadText(context.FilePath(context[1])).Trim() is not { Length: > 0 } text)
            {
                return null;
            }

            return text;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            context.Alert($"'{context.Keyword}' cannot read the file '{context[1]}': {e.Message}");
            return null;
        }
    }
}
