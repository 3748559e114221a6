using Buoy.Balancer.Language;
using Buoy.Linux.Files;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>
/// Reads the files of <c>tls-ticket-keys</c> (configuration manual 5.1). Each line has one key in base64, and the last
/// three keys are used. Binds that name the same file share its keys.
/// </summary>
internal sealed class TicketFiles
{
    private readonly Dictionary<string, TicketKeys> _read = new(StringComparer.Ordinal);

    /// <summary>The keys of a file; throws <see cref="ConfigurationException"/>.</summary>
    public TicketKeys Read(string path)
    {
        if (_read.TryGetValue(path, out var known))
        {
            return known;
        }

        string[] lines;
        try
        {
            lines = ReferencedFiles.ReadAllLines(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException($"the file '{path}' with the ticket keys cannot be read");
        }

        var keys = new List<byte[]>();
        for (int i = 0; i < lines.Length; i++)
        {
            byte[] key = new byte[lines[i].Length + 1];
            if (!Convert.TryFromBase64String(lines[i], key, out int length))
            {
                throw new ConfigurationException($"line {i + 1} of the file '{path}' is no ticket key in base64");
            }

            if (length is not (TicketKeys.ShortKey or TicketKeys.LongKey)
                || (keys.Count > 0 && keys[0].Length != length))
            {
                throw new ConfigurationException($"'{path}' : wrong sized key on line {i + 1}");
            }

            keys.Add(key[..length]);
        }

        if (keys.Count < TicketKeys.MaxKeys)
        {
            throw new ConfigurationException(
                $"the file '{path}' has too few ticket keys; expected {TicketKeys.MaxKeys} or more");
        }

        return _read[path] = new TicketKeys(keys) { File = path };
    }
}
