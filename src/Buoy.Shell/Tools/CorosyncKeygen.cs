using System.Globalization;
using Buoy.Linux;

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
            output.Write("Error parsing command line options.\n");
            return 1;
        }

        if (options.Has("help"))
        {
            output.Write("Usage: corosync-keygen [-k <keyfile>] [-s size] [-m <randomfile>] [-l] [-h]\n"
                + "     -k / --key-file=<filename> -  Write to the specified keyfile\n"
                + "            instead of the default /etc/corosync/authkey.\n"
                + "     -r / --random-file -  Random number source file. Default is \n"
                + "            /dev/urandom. As an example /dev/random may be requested\n"
                + "            (that may require user input for entropy).\n"
                + "     -l / --less-secure - Not used, option is kept only\n"
                + "            for compatibility.\n     -s / --size -  Length of key.\n"
                + "     -h / --help -  Print basic usage.\n\n");
            return 0;
        }

        string file = options.Value("key-file") ?? "/etc/corosync/authkey";
        string random = options.Value("random-file") ?? "/dev/urandom";
        if (!int.TryParse(options.Value("size") ?? "256", CultureInfo.InvariantCulture, out int size)
            || size is < 128 or > 4096)
        {
            error.Write("corosync-keygen: Unsupported key size (supported <128,4096>)\n\n");
            return 1;
        }

        output.Write("Corosync Cluster Engine Authentication key generator.\n");
        output.Write($"Gathering {size * 8} bits for key from {random}.\n");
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
            output.Write($"Writing corosync key to {file}.\n");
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
