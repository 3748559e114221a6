using System.Security.Cryptography;

namespace Buoy.Features.Setup;

/// <summary>
/// A one-time code that a person carries from one node to the next: 100 random bits, in letters and digits that cannot
/// be mistaken for each other. It is never sent. Both sides derive the keys of the join messages from it.
/// </summary>
internal sealed class JoinCode
{
    private const string Alphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
    private const int Length = 20, GroupLength = 4, KeyLength = 32, TagLength = 16;
    private readonly string _letters;

    private JoinCode(string letters) => _letters = letters;

    public static JoinCode Create() => new(RandomNumberGenerator.GetString(Alphabet, Length));

    /// <summary>
    /// Parses a typed code, ignoring case, spaces and dashes. Returns null if the text is not a code.
    /// </summary>
    public static JoinCode? Parse(string text)
    {
        string letters = string.Concat(text.ToUpperInvariant().Where(char.IsAsciiLetterOrDigit))
            .Replace('O', '0').Replace('I', '1').Replace('L', '1');
        if (letters.Length == Length && letters.All(l => Alphabet.Contains(l)))
        {
            return new JoinCode(letters);
        }

        return null;
    }

    /// <summary>Formats the code in groups of four characters.</summary>
    public override string ToString() => string.Join('-', _letters.Chunk(GroupLength).Select(g => new string(g)));

    /// <summary>Encrypts one message.</summary>
    /// <param name="direction">The message's name in the protocol. Each message gets its own key from it.</param>
    /// <param name="salt">Random bytes of both sides, new in each conversation, so that no key is used twice.</param>
    public byte[] Encrypt(string direction, byte[] salt, byte[] message)
    {
        using var cipher = new AesGcm(Key(direction, salt), TagLength);
        byte[] text = new byte[message.Length + TagLength];
        cipher.Encrypt(new byte[12], message, text.AsSpan(0, message.Length), text.AsSpan(message.Length));
        return text;
    }

    /// <summary>Decrypts one message. Returns null if it was not encrypted with this code.</summary>
    public byte[]? Open(string direction, byte[] salt, byte[] text)
    {
        if (text.Length < TagLength)
        {
            return null;
        }

        using var cipher = new AesGcm(Key(direction, salt), TagLength);
        byte[] message = new byte[text.Length - TagLength];
        try
        {
            cipher.Decrypt(new byte[12], text.AsSpan(0, message.Length), text.AsSpan(message.Length), message);
            return message;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }

    private byte[] Key(string direction, byte[] salt) => HKDF.DeriveKey(HashAlgorithmName.SHA256,
        System.Text.Encoding.ASCII.GetBytes(_letters), KeyLength, salt,
        System.Text.Encoding.ASCII.GetBytes("buoy join 1, " + direction));
}
