reason-cookies-rotated = were withdrawn by the site; export new ones from a private browser window, then close that window
reason-login-rotated = The site requires a login, but it has withdrawn the cookies in { $file }. Export new ones from a private browser window, then close that window.
reason-site-no-test = Only youtube.com, nicovideo.jp and bilibili.com can be tested.
reason-site-test-enough = The test has enough data.
reason-site-test-list = The site returned a list instead of the video.
reason-site-test-empty = The site sent an empty media file.
