using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>
/// Global settings for the extra files that are loaded with a certificate (configuration manual 3.1):
/// <c>ssl-load-extra-files</c>, <c>ssl-load-extra-del-ext</c>, <c>issuers-chain-path</c>. They apply to the lines that
/// follow them.
/// </summary>
internal static class CertificateFiles
{
    private static readonly string[] Kinds = ["bundle", "sctl", "ocsp", "issuer", "key"];

    /// <summary>Returns true for the keywords that this class parses.</summary>
    public static bool Knows(string keyword) =>
        keyword is "ssl-load-extra-files" or "ssl-load-extra-del-ext" or "issuers-chain-path";

    /// <summary>Applies the setting of the current line. Returns an error message, or null on success.</summary>
    public static string? Apply(LoadingContext context)
    {
        string k = context.Keyword;
        var store = context.Certificates;
        string[] words = [.. context.Words.Skip(1)];
        switch (k)
        {
            case "ssl-load-extra-del-ext":
                store.DropsExtension = true;
                return null;
            case "issuers-chain-path":
                string directory = context.FilePath(context[1]);
                if (!ReferencedFiles.IsDirectory(directory))
                {
                    return $"'{k}' expects a directory.";
                }

                store.ChainDirectory = directory;
                return null;
            default:
                bool alone = words is ["none"] or ["all"];
                if (words.Length == 0 || words.Any(w => w is not ("none" or "all") && !Kinds.Contains(w)))
                {
                    return $"'{k}' expects none or all, or some of bundle, key, issuer, ocsp and sctl.";
                }

                if (!alone && words.Any(w => w is "none" or "all"))
                {
                    return $"'{k}' expects no other word beside none or all";
                }

                store.Beside = words switch
                {
                    ["none"] => [],
                    ["all"] => [.. Kinds],
                    _ => [.. words],
                };
                return null;
        }
    }
}
