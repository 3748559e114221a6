using System.Security.Cryptography;
using System.Text;
using Buoy.Linux.Files;

namespace Buoy.Agents.Balancer;

/// <summary>Identifies what a start of one resource loads, so that a process that has it already can be kept.</summary>
internal sealed class StartIdentity(AgentExecutorOptions options, string resource)
{
    public string Of(HaproxyParameters p) => HasRevision(p) ? Arguments(p) : $"{Arguments(p)}{DigestOfDisk(p)}";

    /// <summary>Whether a process has what a start would load now. Only a reload changes a revision.</summary>
    /// <param name="identity">What <see cref="Of"/> returned at its start.</param>
    public bool IsCurrent(string identity, HaproxyParameters p)
    {
        if (HasRevision(p))
        {
            return identity.StartsWith(Arguments(p), StringComparison.Ordinal);
        }

        return DigestOfDisk(p) is [_, ..] digest && identity == $"{Arguments(p)}{digest}";
    }

    private bool HasRevision(HaproxyParameters p) =>
        p.BinPath is null && options.Balancers?.Served?.IndexOf(resource) is not null;

    private static string Arguments(HaproxyParameters p) => $"{p.BinPath}\0{string.Join('\0', p.FileArguments())}\n";

    /// <summary>
    /// Returns a digest of the arguments and of the files that they name, or an empty string if a file cannot be read.
    /// </summary>
    private static string DigestOfDisk(HaproxyParameters p)
    {
        try
        {
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (string word in (string[])[p.BinPath ?? "", .. p.FileArguments()])
            {
                hash.AppendData(Encoding.UTF8.GetBytes(word + "\0"));
                foreach (string file in FilesAt(word))
                {
                    hash.AppendData(InputFile.ReadBytes(file));
                }
            }

            return Convert.ToHexString(hash.GetHashAndReset());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private static string[] FilesAt(string path)
    {
        if (Directory.Exists(path))
        {
            return [.. Directory.GetFiles(path).Order(StringComparer.Ordinal)];
        }

        return File.Exists(path) ? [path] : [];
    }
}
