reason-cookies-rotated = サイト側で無効にされました。ブラウザーのプライベートウィンドウから新しくエクスポートし、そのウィンドウを閉じてください
reason-login-rotated = ログインが必要ですが、{ $file } の Cookie はサイト側で無効にされました。ブラウザーのプライベートウィンドウから新しくエクスポートし、そのウィンドウを閉じてください。
reason-site-no-test = テストできるのは youtube.com、nicovideo.jp、bilibili.com だけです。
reason-site-test-enough = テストに十分なデータを受信しました。
reason-site-test-list = サイトが動画ではなくリストを返しました。
reason-site-test-empty = サイトから空のメディアファイルが送られました。
