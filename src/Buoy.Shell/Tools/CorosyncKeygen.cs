using System.Globalization;
using Buoy.Linux.Files;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>corosync-keygen.</summary>
internal static class CorosyncKeygen
{
    private static readonly Dictionary<char, string> s_options = new()
    {
        ['k'] = "key-file", ['r'] = "random-file", ['m'] = "random-file", ['s'] = "size", ['l'] = "less-secure",
        ['h'] = "help",
    };

    /// <summary>
    /// Runs corosync-keygen(8): writes a random key (256 bytes by default) that only its owner can read. Returns 1 for
    /// invalid options, and 2 if the file cannot be created.
    /// </summary>
    public static int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        var options = new OptionReader(args, s_options, "krms", ["key-file", "random-file", "size"]);
        if (options.Problem is { } problem)
        {
            error.Write($"corosync-keygen: {problem}\n");
            return 1;
        }

        if (options.Has("help"))
        {
            output.Write("""
                Usage: corosync-keygen [OPTION …]
                Makes the ring's key. Each node needs a copy of it.

                  -k, --key-file=FILE      where it goes; the default is /etc/corosync/authkey
                  -s, --size=BYTES         from 128 to 4096; the default is 256
                  -r, --random-file=FILE   where its bytes come from; the default is /dev/urandom
                  -l, --less-secure        accepted
                  -h, --help               this text

                """);
            return 0;
        }

        string file = options.Value("key-file") ?? "/etc/corosync/authkey";
        string random = options.Value("random-file") ?? "/dev/urandom";
        if (!int.TryParse(options.Value("size") ?? "256", CultureInfo.InvariantCulture, out int size)
            || size is < 128 or > 4096)
        {
            error.Write("corosync-keygen: expected a size from 128 to 4096 bytes\n");
            return 1;
        }

        try
        {
            byte[] key = new byte[size];
            using (FileStream source = File.OpenRead(random))
            {
                source.ReadExactly(key);
            }

            if (!options.Has("key-file"))
            {
                // Corosync's package creates this directory. If Buoy was installed without a package, nothing else
                // does.
                Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            }

            AtomicFile.Write(file, f => f.Write(key), UnixFileMode.UserRead, flush: true);
            output.Write($"{file} has a new key of {size * 8} bits from {random}.\n");
            return 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            string why = e switch
            {
                DirectoryNotFoundException or FileNotFoundException => "No such file or directory",
                UnauthorizedAccessException => "Permission denied",
                _ => e.Message,
            };
            error.Write($"corosync-keygen: Could not create {file}: {why}\n");
            return 2;
        }
    }
}
